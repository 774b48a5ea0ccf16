import test from 'ava'
import { Queue, KeyedQueue } from './queues.ts'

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

test('work for one key waits for earlier work of that key only', async (t) => {
  const queues = new KeyedQueue()
  const gate = Promise.withResolvers<void>()
  const order: string[] = []
  const slow = queues.run('a', async () => {
    await gate.promise
    order.push('a1')
  })
  const next = queues.run('a', async () => order.push('a2'))
  await queues.run('b', async () => order.push('b'))
  await queues.idle('b')
  const idle = [queues.idle('a'), queues.idle()].map(async (wait) => await wait.then(() => order.push('idle')))
  gate.resolve()
  await Promise.all([slow, next, ...idle])
  t.deepEqual(order, ['b', 'a1', 'a2', 'idle', 'idle'])
})
