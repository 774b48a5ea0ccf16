import { setImmediate } from 'node:timers/promises'
import test from 'ava'
import { forEachConcurrently } from './concurrently.ts'

test('after a failure no item starts, and the running ones finish before the error is thrown', async (t) => {
  const finished: string[] = []
  const failed = Promise.withResolvers<void>()
  const work = async (item: string): Promise<void> => {
    if (item === 'fails') {
      await setImmediate()
      failed.resolve()
      throw new Error('no room')
    }
    await failed.promise
    await setImmediate()
    finished.push(item)
  }
  await t.throwsAsync(forEachConcurrently(['before', 'fails', 'after', 'never'], 3, work), { message: 'no room' })
  t.deepEqual(finished, ['before', 'after'])
})
