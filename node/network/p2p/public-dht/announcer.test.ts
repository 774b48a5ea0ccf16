import FakeTimers from '@sinonjs/fake-timers'
import test from 'ava'
import { Announcer } from './announcer.ts'

test.serial(
  'a port is announced every 20 min, sooner if nobody took it, and not more often when it is wanted on and off',
  async (t) => {
    const clock = FakeTimers.install({ toFake: ['setTimeout', 'clearTimeout'] })
    t.teardown(() => clock.uninstall())
    const announced: number[] = []
    const answers = [8, 0, 8]
    const announcer = new Announcer(async (port) => {
      announced.push(port)
      return answers.shift() ?? 8
    })
    const after = async (minutes: number) => {
      await clock.tickAsync(minutes * 60_000)
      return announced.splice(0)
    }
    announcer.set(4101)
    announcer.set(4101)
    t.deepEqual(await after(19), [4101])
    t.deepEqual(await after(2), [4101])
    t.deepEqual(await after(2), [4101])
    announcer.set(4102)
    t.deepEqual(await after(21), [4102, 4102])
    for (const port of [undefined, 4102, undefined, 4102]) announcer.set(port)
    t.deepEqual(await after(18), [])
    t.deepEqual(await after(2), [4102])
    announcer.set(undefined)
    t.deepEqual(await after(60), [])
    announcer.set(4102)
    t.deepEqual(await after(1), [4102])
    announcer.stop()
    t.deepEqual(await after(60), [])
  }
)
