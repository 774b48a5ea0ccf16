import { Readable } from 'node:stream'
import { setTimeout as sleep } from 'node:timers/promises'
import test from 'ava'
import type { LogEvent } from '../../core/events/events.ts'
import { collectWhenIdle, trackIdle } from './memory.ts'

test.serial('memory is collected only while the node is idle, and never after the signal', async (t) => {
  const ending = new AbortController()
  const collected = Promise.withResolvers<object>()
  let idle = false
  let asked = 0
  const looked = Promise.withResolvers<void>()
  const isIdle = (): boolean => {
    asked++
    looked.resolve()
    return idle
  }
  collectWhenIdle(isIdle, ending.signal, { collect: collected.resolve, firstMs: 1, busyMs: 1 })
  // The collector's timers do not keep the process alive. This one does while the test waits.
  const held = setInterval(() => {}, 1000)
  await looked.promise
  idle = true
  t.deepEqual(await collected.promise, { type: 'major', execution: 'sync', flavor: 'last-resort' })
  ending.abort()
  const before = asked
  await sleep(20)
  t.is(asked, before)
  clearInterval(held)
})

test('a node is idle one minute after its last work, or from the beginning if it had none', async (t) => {
  let nowMs = 0
  let works = false
  const heard = (...names: string[]): AsyncIterable<LogEvent> =>
    Readable.from(names.map((event) => ({ event }))) as AsyncIterable<LogEvent>
  const { isIdle, ended } = trackIdle(
    heard('message:received'),
    () => works,
    () => nowMs
  )
  t.true(isIdle())
  works = true
  t.false(isIdle())
  works = false
  await ended
  t.true(isIdle(), 'receiving messages is not work')

  nowMs = 5000
  const worked = trackIdle(
    heard('hold:granted'),
    () => works,
    () => nowMs
  )
  await worked.ended
  nowMs = 64_999
  t.false(worked.isIdle())
  nowMs = 65_000
  t.true(worked.isIdle())
})
