import test from 'ava'
import { findCycle, sortByDependencies, nextSteps, type Step, type StepPhase } from './order.ts'

/** `train < prepare: running` is a step that comes after another one. A `!` says that its own result is wanted. */
function steps(...lines: string[]): Step[] {
  return lines.map((line) => {
    const [, name = '', wanted, after = '', phase] = /^(\w+)(!?)(?: < ([\w,]+))?: (\w+)$/.exec(line) ?? []
    return { name, isWanted: wanted === '!', after: after.split(',').filter(Boolean), phase: phase as StepPhase }
  })
}

test('a step starts once all that it needs are done, and others at the same time', (t) => {
  const all = steps('a: done', 'b: running', 'c! < a: waiting', 'd! < a,b: waiting', 'e!: waiting')
  t.deepEqual(nextSteps(all), { start: ['c', 'e'], stop: [], skip: [] })
})

test('after a failure nothing that needs it runs, what only served it is stopped, and the rest goes on', (t) => {
  const failed = steps(
    'data: running',
    'prepare: failed',
    'train < data,prepare: waiting',
    'evaluate! < train: waiting'
  )
  t.deepEqual(nextSteps(failed), { start: [], stop: ['data'], skip: ['train', 'evaluate'] })
  const apart = steps('bad: failed', 'a < bad: waiting', 'good: running', 'b! < good: waiting', 'c!: running')
  t.deepEqual(nextSteps(apart), { start: [], stop: [], skip: ['a'] })
  const unborn = steps('bad: failed', 'a: waiting', 'b < a: waiting', 'c! < b,bad: waiting')
  t.deepEqual(nextSteps(unborn), { start: [], stop: [], skip: ['c', 'b', 'a'] })
})

test('steps that wait for each other are named in the order in which they would run', (t) => {
  t.deepEqual(findCycle(steps('a < c: waiting', 'b < a: waiting', 'c < b: waiting')), ['a', 'b', 'c', 'a'])
  t.deepEqual(findCycle(steps('x: waiting', 'a < a: waiting')), ['a', 'a'])
  const fine = steps('last < one,two: waiting', 'two < one: waiting', 'one: waiting')
  t.is(findCycle(fine), undefined)
  t.deepEqual(
    sortByDependencies(fine).map(({ name }) => name),
    ['one', 'two', 'last']
  )
})
