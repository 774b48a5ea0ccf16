import test from 'ava'
import { stepTimesOf } from './_step-times.ts'
import { longWaitWarning, slowStepsWarning } from './slow-network.ts'
import type { StepTimes } from './step-times.ts'

const warningOf = (times: StepTimes, providers = 2): string =>
  slowStepsWarning(Array(providers).fill(times), providers) ?? ''

test('the warning has the numbers, compares with one provider, and names a flag that can help', (t) => {
  t.regex(
    warningOf(stepTimesOf(500, 3400)),
    /sends 13 MB and waits 3.40 s of 3.90 s. One provider would be faster: about 1.00 s .* --sync compressed/
  )
  t.regex(warningOf(stepTimesOf(500, 3400), 10), /would still be slower: about 5.00 s/)
  t.regex(warningOf(stepTimesOf(500, 3400, { strategy: 'compressed' })), /Try --sync local/)
  t.regex(warningOf(stepTimesOf(500, 3400, { strategy: 'other' })), /No flag helps FSDP/)
})

test('the network is not blamed for a slower member, a pipeline, or short waits', (t) => {
  t.is(slowStepsWarning([stepTimesOf(500, 3400), stepTimesOf(3800, 100)], 2), undefined)
  t.is(warningOf(stepTimesOf(500, 3400, { strategy: 'pipeline' })), '')
  t.is(warningOf(stepTimesOf(3000, 2000)), '')
  t.is(warningOf(stepTimesOf(10, 500)), '')
})

test('an unfinished broadcast is reported only while all members wait and bytes flow', (t) => {
  const starting = (waitMs: number, sentBytes: number): StepTimes =>
    stepTimesOf(0, 0, {
      isStarting: true,
      gradientBytes: 500e6,
      current: { steps: 0, computeMs: 0, waitMs, sentBytes }
    })
  t.regex(
    longWaitWarning([starting(90_000, 100e6), starting(20_000, 1e6)], 2) ?? '',
    /first broadcast .* 20.0 s .* 100 MB \(40 Mbit\/s\).* 500 MB of gradients takes about 1 min 40 s/
  )
  t.is(longWaitWarning([starting(90_000, 5e6), starting(1000, 0)], 2), undefined)
  t.is(longWaitWarning([starting(90_000, 9000), starting(90_000, 9000)], 2), undefined)
})

test('the network is not called slow for an outage', (t) => {
  const recent = { steps: 3, computeMs: 1500, waitMs: 60_000, sentBytes: 140_000 }
  t.is(warningOf(stepTimesOf(500, 3400, { recent })), '')
})
