import test from 'ava'
import { FairQueue } from './fair-queue.ts'

const { signal } = new AbortController()

/** A queue with this many slots, and the order in which keys got them. */
function queueFor(slots: number) {
  const queue = new FairQueue()
  const got: string[] = []
  const leaving: Array<() => void> = []
  let free = slots
  const ask = async (key: string) => {
    const leave = queue.enter(key)
    const take = (): true | undefined => {
      if (free === 0) return undefined
      free -= 1
      got.push(key)
      leaving.push(leave)
      return true
    }
    return take() ?? (await queue.wait(key, take, signal, 60_000))
  }
  /** Whoever has had a slot for the longest time gives it back. */
  const end = (): void => {
    leaving.shift()?.()
    free += 1
    queue.next()
  }
  return { queue, got, ask, end }
}

test('keys take turns, however many requests each of them has', async (t) => {
  const { queue, got, ask, end } = queueFor(1)
  const all = ['greedy', 'greedy', 'greedy', 'greedy', 'anna', 'ben', 'anna'].map(ask)
  t.is(queue.length, 6)
  for (const _ of all) end()
  await Promise.all(all)
  t.deepEqual(got, ['greedy', 'greedy', 'anna', 'ben', 'greedy', 'anna', 'greedy'])
  t.is(queue.length, 0)
})

test('the next slot goes to the key with the fewest running requests', async (t) => {
  const { got, ask, end } = queueFor(3)
  const all = ['greedy', 'greedy', 'greedy', 'greedy', 'greedy', 'anna', 'anna'].map(ask)
  for (const _ of all) end()
  await Promise.all(all)
  t.deepEqual(got.slice(3), ['anna', 'greedy', 'anna', 'greedy'], 'greedy came first, and has two slots then')
})

test('a request that no free slot suits keeps nobody else waiting', async (t) => {
  const queue = new FairQueue()
  const picky = new AbortController()
  const never = queue.wait('picky', () => undefined, picky.signal, 60_000)
  const soon = queue.wait('anna', () => 'here', signal, 60_000)
  queue.next()
  t.is(await soon, 'here')
  picky.abort()
  t.is(await never, undefined)
  t.is(queue.length, 0)
})

test('a key alone may have all slots, and with others its share, but always one', (t) => {
  const queue = new FairQueue()
  const leave = queue.enter('greedy')
  queue.enter('greedy')
  t.false(queue.isOver('greedy', 2))
  queue.enter('anna')
  t.true(queue.isOver('greedy', 2))
  t.false(queue.isOver('anna', 2))
  t.is(queue.shareOf(1), 1)
  leave()
  t.false(queue.isOver('greedy', 2))
})

test('a request that has waited too long leaves the queue', async (t) => {
  const queue = new FairQueue()
  t.is(await queue.wait('anna', () => undefined, signal, 1), undefined)
  t.is(queue.length, 0)
})
