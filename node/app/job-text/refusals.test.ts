import test from 'ava'
import { mismatchText } from '../../../protocol/fit/nvidia.ts'
import { currencyMismatch } from '../../../protocol/fit/price.ts'
import { refusalLines } from './refusals.ts'

const NO_MONEY = mismatchText(currencyMismatch(undefined, 'EUR'))

const LINES: Array<[example: string, line: RegExp]> = [
  ['priceMicroPerGpuHour: asked 500000, have 600000', /asks 0\.60 per GPU hour, and the job allows 0\.50\)$/],
  [
    'maxPriceMicroPerGpuHour: asked 1, have 2000000',
    /asks 2 credits per GPU hour, and the job allows 0\.000001 credits\)$/
  ],
  ['currency: asked credits, have EUR', /price is in EUR.*`swarm limit 50EUR`[^(]*$/],
  [NO_MONEY, /price is in EUR.*`swarm limit 50EUR`[^(]*$/],
  ['currency: asked USD, have EUR', /price is in EUR.*your monthly limit is in USD\)$/],
  ['limitUnit: asked credits, have USD', /its price is in USD, and the job's limit in credits\)$/],
  ['chain: asked none, have base', /it uses the chain base, and this node has no wallet/],
  [
    'limit: asked 1.200001 USD (less with a shorter --grace), have 0 USD',
    /needs 1\.200001 USD \(less .*0\.00 USD is left/
  ],
  [
    'ceiling: asked 0.4 USD, have 0.6 USD',
    /above the ceiling.*asks 0\.60 USD per GPU hour, and the ceiling is 0\.40 USD/
  ],
  ['statement: have USD', /naming it with --only$/]
]

for (const [example, expected] of LINES)
  test(`a refusal is in the user's words: ${example}`, (t) => {
    const [line = ''] = refusalLines({ refusals: [{ code: 'price', count: 1, example }] }, 'me')
    t.regex(line, expected)
    t.notRegex(line, /micro|asked|, have /i)
  })

test('a refusal for money has advice that 0.4.0 prints, in a form that 0.5.0 parses', (t) => {
  t.regex(NO_MONEY, /^currency:.*update.*swarm limit 50EUR.*have EUR$/)
})

test("a refusal goes by the unit of the job's limit", (t) => {
  const lineOf = (example: string, limitUnit: string): string =>
    refusalLines({ refusals: [{ code: 'price', count: 1, example, limitUnit }] }, 'me').join()
  t.regex(lineOf('priceMicroPerGpuHour: asked 1000000, have 36000000', 'USD'), /asks 36.00 USD .* allows 1.00 USD\)$/)
  t.regex(lineOf(NO_MONEY, 'credits'), /a plain number in --max-price.* means credits; add the currency, like 0.50EUR/)
})

test("refusals show neither the protocol's codes and fields nor the requester's peer ID", (t) => {
  const lineOf = (code: string, example: string): string =>
    refusalLines({ refusals: [{ code, count: 1, example }] }, 'me').join()
  t.is(lineOf('busy', 'units: have 2 in use'), '1 × busy: is busy; queue the job with --wait 10m')
  t.regex(lineOf('not-allowed', 'requester: asked me, have 1 allowed'), /^1 × not allowed: .* --allow me$/)
  t.regex(lineOf('no-runtime', 'runtime: asked Ray and WireGuard, have no bwrap'), /^1 × not ready: .*\(no bwrap\)$/)
  t.regex(lineOf('term', 'termMs: asked 7200000, have 3600000'), /^1 × time limit: .*\(needs 120 min, has 60 min\)$/)
  t.regex(lineOf('gpu-model', 'gpus: asked a100, have rtx4090'), /^1 × GPU model: .*\(needs a100, has rtx4090\)$/)
})
