import test from 'ava'
import { systemClock } from '../../core/clock.ts'
import { Timers } from './timers.ts'

test('timers fire in the order in which they are due, also after this process was busy', async (t) => {
  const fired: string[] = []
  const { promise, resolve } = Promise.withResolvers<void>()
  let nowMs = 0
  const timers = new Timers({ ...systemClock, monoMs: () => nowMs }, (key) => {
    fired.push(key)
    if (key === 'first') timers.clear('cleared')
    if (key === 'last') resolve()
  })
  t.teardown(() => timers.stop())
  timers.set('first', 50)
  nowMs += 20
  timers.set('last', 50)
  timers.set('second', 40)
  timers.set('cleared', 41)
  nowMs += 80
  await promise
  t.deepEqual(fired, ['first', 'second', 'last'])
})
