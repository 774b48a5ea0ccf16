import test from 'ava'
import { Queue, Turns } from './turns.ts'

test('work begins once the work before has ended, even if that failed', async (t) => {
  const queue = new Queue()
  const order: string[] = []
  const gate = Promise.withResolvers<void>()
  const first = queue.run(async () => {
    await gate.promise
    order.push('first')
    throw new Error('no')
  })
  const second = queue.run(async () => order.push('second'))
  t.false(queue.isIdle)
  gate.resolve()
  await t.throwsAsync(first, { message: 'no' })
  t.is(await second, 2)
  await queue.idle()
  t.true(queue.isIdle)
  t.deepEqual(order, ['first', 'second'])
})

test('work for one name waits for earlier work of that name only', async (t) => {
  const turns = new Turns()
  const gate = Promise.withResolvers<void>()
  const order: string[] = []
  const slow = turns.take('a', async () => {
    await gate.promise
    order.push('a1')
  })
  const next = turns.take('a', async () => order.push('a2'))
  await turns.take('b', async () => order.push('b'))
  await turns.idle('b')
  const idle = [turns.idle('a'), turns.idle()].map(async (wait) => await wait.then(() => order.push('idle')))
  gate.resolve()
  await Promise.all([slow, next, ...idle])
  t.deepEqual(order, ['b', 'a1', 'a2', 'idle', 'idle'])
})
