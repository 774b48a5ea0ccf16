import test from 'ava'
import { Driver, type DriverOptions } from './driver.ts'
import type { Effect } from './effects.ts'
import type { Input } from './inputs.ts'
import type { JournalRecord } from './state-machine.ts'
import { createRng } from './rng.ts'

type Options = DriverOptions<string[], JournalRecord>
interface Script {
  records?: JournalRecord[]
  effects?: Effect[]
}

const input = (key: string): Input => ({ type: 'timer', key })
const keyOf = (of: Input): string => (of.type === 'timer' ? of.key : '')
const emit = (event: string): Effect => ({ type: 'emit', event: { event } })

/** A driver whose store only counts, and whose state is the list of record types that were applied. */
function drive(script: (key: string) => Script, more: Partial<Options> = {}) {
  const done: string[] = []
  const entries: string[][] = []
  const driver = new Driver<string[], JournalRecord>({
    stateMachine: {
      decide(state, of) {
        const { records = [], effects = [] } = script(keyOf(of))
        return { records, effects, state: [...state, ...records.map(({ type }) => type)] }
      }
    },
    state: [],
    clock: () => ({ monoMs: 0, wallMs: 0, rng: createRng(1) }),
    store: (entry) => void entries.push(entry.map(({ type }) => type)),
    world: (effect) => void done.push(effect.type === 'emit' ? effect.event.event : effect.type),
    ...more
  })
  return { driver, done, entries }
}

test('an effect waits for the records of its own transition and of all earlier ones', (t) => {
  const { driver, done, entries } = drive((key) =>
    key === 'plain' ? { effects: [emit('plain')] } : { records: [{ type: key }], effects: [emit(key)] }
  )
  driver.input(input('plain'))
  t.deepEqual(done, ['plain'], 'there is nothing to wait for')
  for (const key of ['a', 'b', 'plain']) driver.input(input(key))
  t.deepEqual(driver.state, ['a', 'b'], 'later transitions are decided at once')
  t.deepEqual(entries, [['a'], ['b']])
  t.deepEqual(done, ['plain'])
  t.true(driver.isWaiting)
  driver.written()
  t.deepEqual(done, ['plain', 'a'])
  driver.written()
  t.deepEqual(done, ['plain', 'a', 'b', 'plain'])
  t.false(driver.isWaiting)
})

test('a timer is dropped while the effect that replaces or clears it waits for the store', (t) => {
  const changes: Effect[] = [
    { type: 'setTimer', key: 'replaced', afterMs: 1 },
    { type: 'clearTimer', key: 'cleared' }
  ]
  const { driver } = drive((key) => ({ records: [{ type: key }], effects: key === 'change' ? changes : [] }))
  for (const key of ['earlier', 'change', 'replaced', 'cleared', 'other']) driver.input(input(key))
  driver.written()
  driver.input(input('replaced'))
  t.deepEqual(driver.state, ['earlier', 'change', 'other'])
  driver.written()
  driver.input(input('replaced'))
  t.is(driver.state.at(-1), 'replaced', 'the new timer acts')
})

test('the records of a transition are one entry, and volatile ones only change the state', (t) => {
  const { driver, done, entries } = drive((key) => {
    const seen = { type: 'seen', volatile: true } as const
    return { records: key === 'a' ? [seen] : [{ type: 'one' }, seen, { type: 'two' }], effects: [emit(key)] }
  })
  driver.input(input('a'))
  t.deepEqual([entries, done], [[], ['a']])
  driver.input(input('b'))
  t.deepEqual(entries, [['one', 'two']])
  t.deepEqual(driver.state, ['seen', 'one', 'seen', 'two'])
})

test('inputs that arrive during a transition wait for its end, and those that effects cause for the other effects', (t) => {
  const order: string[] = []
  const { driver } = drive(
    (key) => {
      order.push(`decide ${key}`)
      if (key === 'a') driver.input(input('b'))
      order.push(`decided ${key}`)
      return { effects: [emit(`${key}1`), emit(`${key}2`)] }
    },
    {
      world: (effect) => {
        const event = effect.type === 'emit' ? effect.event.event : ''
        order.push(event)
        if (event === 'a1') driver.input(input('c'))
      }
    }
  )
  driver.input(input('a'))
  t.deepEqual(order, [
    ...['decide a', 'decided a', 'decide b', 'decided b'],
    ...['a1', 'decide c', 'decided c', 'a2', 'b1', 'b2', 'c1', 'c2']
  ])
})

test('a store may be done at once, and the effects still come after the transition', (t) => {
  const order: string[] = []
  const { driver } = drive(() => ({ records: [{ type: 'r' }], effects: [emit('effect')] }), {
    store: () => driver.written(),
    onState: (state) => void order.push(`state ${state.join()}`),
    world: () => void order.push('effect')
  })
  driver.input(input('a'))
  t.deepEqual(order, ['state r', 'effect'])
})

test('after a stop nothing more happens, even in the middle of a transition', (t) => {
  const done: string[] = []
  const { driver, entries } = drive(
    (key) => ({ records: key === 'late' ? [{ type: 'late' }] : [], effects: [emit('one'), emit('two')] }),
    {
      world: (effect) => {
        done.push(effect.type === 'emit' ? effect.event.event : '')
        driver.stop()
      }
    }
  )
  driver.input(input('a'))
  driver.input(input('late'))
  driver.written()
  t.deepEqual([done, entries, driver.state], [['one'], [], []])
})

test('a step alone stores nothing and has no effects', (t) => {
  const { driver, done, entries } = drive((key) => ({ records: [{ type: key }], effects: [emit(key)] }))
  driver.step(input('alone'), { monoMs: 0, wallMs: 0, rng: createRng(1) })
  t.deepEqual([driver.state, entries, done], [['alone'], [], []])
  driver.input(input('a'))
  driver.written()
  t.deepEqual([driver.state, entries, done], [['alone', 'a'], [['a']], ['a']])
})

test('an exception of the machine reaches the caller, and later inputs are handled', (t) => {
  const { driver, done } = drive((key) => {
    if (key === 'bad') throw new Error('no such')
    return { effects: [emit(key)] }
  })
  t.throws(() => driver.input(input('bad')), { message: 'no such' })
  driver.input(input('fine'))
  t.deepEqual(done, ['fine'])
})
