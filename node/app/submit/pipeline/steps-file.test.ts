import test from 'ava'
import { stepsBody } from './steps-file.ts'

test('one cost limit is not granted to each of several steps', (t) => {
  const step = { command: 'ls' }
  const limits = (value: Parameters<typeof stepsBody>[0]['value'], flags = {}): unknown[] =>
    stepsBody({ value, at: String }, import.meta.filename, flags, {}).steps.map(({ job }) => job.maxCostMicro)
  const limit = { maxCost: '5USD' }
  const refusal = { message: /cannot limit the total/ }
  t.throws(() => limits({ steps: { a: step, b: step } }, limit), refusal)
  t.throws(() => limits({ ...limit, steps: { a: step, b: step } }), refusal)
  t.deepEqual(limits({ steps: { a: step } }, limit), [5_000_000])
  t.deepEqual(limits({ steps: { a: { ...step, ...limit }, b: step } }), [5_000_000, undefined])
})
