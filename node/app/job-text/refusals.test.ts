import test from 'ava'
import { mismatchText } from '../../../protocol/fit/nvidia.ts'
import { currencyMismatch } from '../../../protocol/fit/price.ts'
import type { MismatchFields } from '../../../protocol/fit/mismatch.ts'
import { refusalLines } from './refusals.ts'

const NO_MONEY = currencyMismatch(undefined, 'EUR')

const fields = (field: string, asked: string, have: string): MismatchFields => ({ field, asked, have })

function lineOf(code: string, mismatch: MismatchFields, limitUnit?: string): string {
  const refusal = { code, count: 1, example: mismatchText(mismatch), mismatch, ...(limitUnit && { limitUnit }) }
  return refusalLines({ refusals: [refusal] }, 'me').join()
}

const LINES: Array<[mismatch: MismatchFields, line: RegExp]> = [
  [fields('priceMicroPerGpuHour', '500000', '600000'), /asks 0\.60 per GPU hour, and the job allows 0\.50\)$/],
  [
    fields('maxPriceMicroPerGpuHour', '1', '2000000'),
    /asks 2 credits per GPU hour, and the job allows 0\.000001 credits\)$/
  ],
  [fields('currency', 'credits', 'EUR'), /price is in EUR.*`swarm limit 50EUR`[^(]*$/],
  [NO_MONEY, /price is in EUR.*`swarm limit 50EUR`[^(]*$/],
  [fields('currency', 'USD', 'EUR'), /price is in EUR.*your monthly limit is in USD\)$/],
  [fields('limitUnit', 'credits', 'USD'), /its price is in USD, and the job's limit in credits\)$/],
  [fields('chain', 'none', 'base'), /it uses the chain base, and this node has no wallet/],
  [
    fields('limit', '1.200001 USD (less with a shorter --grace)', '0 USD'),
    /needs 1\.200001 USD \(less .*0\.00 USD is left/
  ],
  [
    fields('ceiling', '0.4 USD', '0.6 USD'),
    /above the ceiling.*asks 0\.60 USD per GPU hour, and the ceiling is 0\.40 USD/
  ],
  [fields('statement', '', 'USD'), /naming it with --only$/]
]

for (const [mismatch, expected] of LINES)
  test(`a refusal is in the user's words: ${mismatchText(mismatch)}`, (t) => {
    const line = lineOf('price', mismatch)
    t.regex(line, expected)
    t.notRegex(line, /micro|asked|, have /i)
  })

test("a refusal goes by the unit of the job's limit", (t) => {
  t.regex(
    lineOf('price', fields('priceMicroPerGpuHour', '1000000', '36000000'), 'USD'),
    /asks 36.00 USD .* allows 1.00 USD\)$/
  )
  t.regex(
    lineOf('price', NO_MONEY, 'credits'),
    /a plain number in --max-price.* means credits; add the currency, like 0.50EUR/
  )
})

test("refusals show neither the protocol's codes and fields nor the requester's peer ID", (t) => {
  t.is(lineOf('busy', fields('units', '', '2 in use')), '1 × busy: is busy; queue the job with --wait 10m')
  t.regex(lineOf('not-allowed', fields('requester', 'me', '1 allowed')), /^1 × not allowed: .* --allow me$/)
  t.regex(lineOf('no-runtime', fields('runtime', 'Ray and WireGuard', 'no bwrap')), /^1 × not ready: .*\(no bwrap\)$/)
  t.regex(lineOf('term', fields('termMs', '7200000', '3600000')), /^1 × time limit: .*\(needs 120 min, has 60 min\)$/)
  t.regex(lineOf('gpu-model', fields('gpus', 'a100', 'rtx4090')), /^1 × GPU model: .*\(needs a100, has rtx4090\)$/)
})
