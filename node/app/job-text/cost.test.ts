import test from 'ava'
import type { PlanRow } from '../../../protocol/requester/job.ts'
import { costLines, totalCost } from './cost.ts'

const payment = { currency: 'USD', chain: 'base' }
const row = (more: object): PlanRow =>
  ({ name: 'anna', role: 'member', units: ['gpu:0', 'gpu:1'], priceMicroPerGpuHour: 400_000, ...more }) as PlanRow

test('a paid plan names its cost in each unit, the deposit, the ceiling and the closed laptop', (t) => {
  const paid = row({ payment, depositMicro: 900_000, allowance: { micro: 1_000_000, by: 'trust' } })
  const [cost, how = '', grace = '', offline = ''] = costLines([paid, row({ expected: { ms: 1_800_000 } })], false)
  t.is(cost, 'cost: 0.80 USD and 0.8 credits per hour, about 0.40 USD and 0.4 credits for the estimated run time')
  t.regex(how, /deposit of about 0.90 USD plus fees; the job stops before 1.00 USD, .*swarm trust/)
  t.regex(grace, /^grace period: 30s, or less if this machine is offline/)
  t.regex(offline, /closed laptop.*the job fails/)
})

test('a plan names the reserve for a long grace period', (t) => {
  const text = costLines([row({ payment, graceMs: 127_000 })], false).join('\n')
  t.regex(text, /or less if .* --max-grace/)
  t.regex(text, /beyond 37s is billed, and 0.02 USD is reserved/)
})

test('a plan in credits names its cost, and a free one says nothing unless a spare charges', (t) => {
  t.deepEqual(costLines([row({}), row({ role: 'spare' })], false), ['cost: 0.8 credits per hour'])
  t.deepEqual(costLines([row({ priceMicroPerGpuHour: 0 })], false), [])
  t.regex(costLines([row({}), row({ role: 'spare', payment })], false).join(), /may cost up to 0.80 USD per hour/)
})

test('receipts are summed by unit', (t) => {
  const receipts = [{ amountMicro: 1, payment }, { amountMicro: 2_000_000 }, { amountMicro: 100_000, payment }]
  t.is(totalCost(receipts), '0.10 USD and 2 credits')
  t.is(totalCost([]), '0 credits')
})

test('a paid plan says how long the job runs unattended, or how it could', (t) => {
  const statement = { payment: { currency: 'USD' } }
  const text = (more: object): string => costLines([row({ ...statement, ...more })], false).join('\n')
  t.regex(text({}), /keep this machine online.*\n.*--max-cost 5USD/)
  t.regex(text({ payment: { currency: 'USD', chain: 'base' } }), /swarm --on HOST.*channel/)
  const advanced = text({ maxCostMicro: 5_000_000, advanceMs: 7_230_000 })
  t.regex(advanced, /first 2h even if this machine is offline/)
  t.notRegex(advanced, /keep this machine online/)
})

test('a plan says which bound ends the job first, and when', (t) => {
  const line = (more: object, members = 1, attempt = 1): string => {
    const rows = Array.from({ length: members }, () => row({ payment, ...more }))
    return costLines(rows, false, { attempt })[1] ?? ''
  }
  // Each member costs 0.80 USD per hour, and the last minute is reserved.
  const trust = { micro: 2_000_000, by: 'trust' }
  t.regex(line({ allowance: trust }, 2), /before 2.00 USD, .*swarm trust.*, which pays for about 2 h 29 min$/)
  t.regex(line({ allowance: { ...trust, by: 'limit' } }, 2), /swarm limit.*, which pays for about 1 h 14 min$/)
  t.regex(line({ allowance: { ...trust, by: 'deposits' } }), /swarm wallet.*, which pays for about 2 h 29 min$/)
  t.regex(
    line({ allowance: trust, maxCostMicro: 3_200_000 }, 2),
    /3.20 USD, its --max-cost, which pays for about 1 h 59 min$/
  )
  t.regex(line({ maxCostMicro: 3_200_000 }, 1, 2), /its --max-cost$/)
  t.regex(line({ allowance: { micro: 500_000_000, by: 'limit' } }), /which pays for about 26 d$/)
})
