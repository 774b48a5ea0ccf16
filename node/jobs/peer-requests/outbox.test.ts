import test from 'ava'
import { Outbox } from './outbox.ts'

const SECOND_MS = 1000
const HOUR_MS = 3600 * SECOND_MS

function setUp() {
  const world = { monoMs: 0, untold: ['anna'], isOnline: false, sentAt: [] as number[] }
  const send = async (peer: string): Promise<void> => {
    world.sentAt.push(world.monoMs)
    await (world.isOnline ? Promise.resolve() : Promise.reject(new Error('offline')))
    world.untold = world.untold.filter((each) => each !== peer)
  }
  const pending = () => world.untold.map((id) => ({ id, send: async () => await send(id) }))
  const outbox = new Outbox(pending, () => world.monoMs)
  const pass = async (ms: number): Promise<void> => {
    for (const endAt = world.monoMs + ms; world.monoMs < endAt; world.monoMs += 5 * SECOND_MS) await outbox.retry()
  }
  return { world, outbox, pass }
}

test('a notice is repeated within seconds at first, later once a minute, and never after it was heard', async (t) => {
  const { world, pass } = setUp()
  await pass(HOUR_MS)
  t.deepEqual(world.sentAt.slice(0, 3), [0, 5 * SECOND_MS, 10 * SECOND_MS])
  t.is(world.sentAt.filter((at) => at >= HOUR_MS / 2).length, 30)
  Object.assign(world, { isOnline: true, sentAt: [] })
  await pass(60 * SECOND_MS)
  t.deepEqual(world.untold, [])
  await pass(HOUR_MS)
  t.is(world.sentAt.length, 1)
})

test('a flush does not wait for the next retry, and sends no notice twice at once', async (t) => {
  const { world, outbox, pass } = setUp()
  await pass(HOUR_MS)
  await outbox.flush()
  Object.assign(world, { isOnline: true, sentAt: [] })
  await Promise.race([outbox.flush(), outbox.flush()])
  t.deepEqual(world.untold, [])
  t.is(world.sentAt.length, 1)
})
