import test from 'ava'
import { KeepAwake } from './keep-awake.ts'

async function callsFor(keepAwake: boolean, leaseCounts: number[]): Promise<boolean[]> {
  const calls: boolean[] = []
  const awake = new KeepAwake({ keepAwake }, { set: async (isHeld) => void calls.push(isHeld) })
  for (const count of leaseCounts) await awake.update(count)
  return calls
}

test('the lock is held from the first lease until the last one has ended', async (t) => {
  t.deepEqual(await callsFor(true, [0, 1, 2, 1]), [true])
  t.deepEqual(await callsFor(true, [1, 2, 1, 0, 1]), [true, false, true])
})

test('the owner can turn it off', async (t) => {
  t.deepEqual(await callsFor(false, [1, 0]), [])
})

test('a refusal is a warning until a later lease gets the lock', async (t) => {
  const answers = ['Access denied']
  const awake = new KeepAwake({ keepAwake: true }, { set: async () => answers.pop() })
  await awake.update(1)
  await awake.update(0)
  t.regex(awake.warnings.join(), /may suspend during a job.*Access denied.*keepAwake false/)
  await awake.update(1)
  t.deepEqual(awake.warnings, [])
})
