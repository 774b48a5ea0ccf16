import test from 'ava'
import { WaitingLine } from './waiting-line.ts'

const { signal } = new AbortController()

/** A line for so many places, and the order in which keys have got them. */
function lineFor(places: number) {
  const line = new WaitingLine()
  const got: string[] = []
  const leaving: Array<() => void> = []
  let free = places
  const ask = async (key: string) => {
    const leave = line.enter(key)
    const take = (): true | undefined => {
      if (free === 0) return undefined
      free -= 1
      got.push(key)
      leaving.push(leave)
      return true
    }
    return take() ?? (await line.wait(key, take, signal, 60_000))
  }
  /** Whoever has had a place for the longest time gives it back. */
  const end = (): void => {
    leaving.shift()?.()
    free += 1
    line.next()
  }
  return { line, got, ask, end }
}

test('keys take turns, however many requests each of them has', async (t) => {
  const { line, got, ask, end } = lineFor(1)
  const all = ['greedy', 'greedy', 'greedy', 'greedy', 'anna', 'ben', 'anna'].map(ask)
  t.is(line.length, 6)
  for (const _ of all) end()
  await Promise.all(all)
  t.deepEqual(got, ['greedy', 'greedy', 'anna', 'ben', 'greedy', 'anna', 'greedy'])
  t.is(line.length, 0)
})

test('the next place goes to who has the fewest', async (t) => {
  const { got, ask, end } = lineFor(3)
  const all = ['greedy', 'greedy', 'greedy', 'greedy', 'greedy', 'anna', 'anna'].map(ask)
  for (const _ of all) end()
  await Promise.all(all)
  t.deepEqual(got.slice(3), ['anna', 'greedy', 'anna', 'greedy'], 'greedy came first, and has two places then')
})

test('a request that no free place suits keeps nobody else waiting', async (t) => {
  const line = new WaitingLine()
  const picky = new AbortController()
  const never = line.wait('picky', () => undefined, picky.signal, 60_000)
  const soon = line.wait('anna', () => 'here', signal, 60_000)
  line.next()
  t.is(await soon, 'here')
  picky.abort()
  t.is(await never, undefined)
  t.is(line.length, 0)
})

test('a key alone may have all places, and with others its share, but always one', (t) => {
  const line = new WaitingLine()
  const leave = line.enter('greedy')
  line.enter('greedy')
  t.false(line.isOver('greedy', 2))
  line.enter('anna')
  t.true(line.isOver('greedy', 2))
  t.false(line.isOver('anna', 2))
  t.is(line.shareOf(1), 1)
  leave()
  t.false(line.isOver('greedy', 2))
})

test('who has waited for too long leaves the line', async (t) => {
  const line = new WaitingLine()
  t.is(await line.wait('anna', () => undefined, signal, 1), undefined)
  t.is(line.length, 0)
})
