import test from 'ava'
import {
  afterViolation,
  AT_RISK_MS,
  ceilingMicro,
  isProven,
  NEWCOMER_MICRO,
  NO_HISTORY,
  SUSPENDED_MS,
  withPayments
} from './trust.ts'

const GOOD = { ...NO_HISTORY, goodMicro: 100, clearedMicro: 100 }
const caught = (overrideMicro?: number) => afterViolation({ ...GOOD, overrideMicro }, 'false-gpu', 0)

for (const [provider, record, wallMs, micro, proven] of [
  ['a newcomer', NO_HISTORY, 0, NEWCOMER_MICRO, false],
  ['a provider with good work', GOOD, 0, NEWCOMER_MICRO + 150, true],
  ['a provider with an override', { ...NO_HISTORY, overrideMicro: 7 }, 0, 7, true],
  ['a suspended provider, despite an earlier override', caught(7), SUSPENDED_MS - 1, 0, false],
  ['a provider after its suspension', caught(), SUSPENDED_MS, NEWCOMER_MICRO + 100, false],
  ['a blocked provider after its suspension', caught(0), SUSPENDED_MS, 0, false]
] as const)
  test(`the most that is paid to ${provider}`, (t) => {
    t.is(ceilingMicro(record, wallMs), micro)
    t.is(isProven(record), proven)
  })

test('a payment without a finished job is at risk for a day', (t) => {
  const atRisk = withPayments({ ...GOOD, cutShortMicro: 20 }, 130, 0)
  t.like(withPayments(atRisk, 130, AT_RISK_MS - 1), { clearedMicro: 100, goodMicro: 100 })
  t.like(withPayments(atRisk, 130, AT_RISK_MS), { clearedMicro: 130, goodMicro: 120 })
  t.is(withPayments(GOOD, 100, 0).atRiskSince, undefined)
})
