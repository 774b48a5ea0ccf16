import test from 'ava'
import { createRelayRate } from './relay-rate.ts'

test('a pair gets half of the rate, and all pairs together get the whole', async (t) => {
  let nowMs = 0
  // 8 Mbit/s are 1000 bytes a ms.
  const newPace = createRelayRate(8, () => nowMs)
  /** Whether bytes pass without waiting. */
  const pass = async (pace: ReturnType<typeof newPace>, bytes: number): Promise<boolean> => {
    const signal = AbortSignal.abort(new Error('waits'))
    return await pace(bytes, signal).then(
      () => true,
      () => false
    )
  }
  const a = newPace()
  const b = newPace()
  const c = newPace()
  t.true(await pass(a, 125_000), 'a burst of a quarter of a second')
  t.false(await pass(a, 1000))
  t.true(await pass(b, 124_000), 'others are not slowed down by it')
  t.false(await pass(c, 1000), 'until the whole is used up')
  nowMs = 1000
  t.true(await pass(a, 100_000))
})
