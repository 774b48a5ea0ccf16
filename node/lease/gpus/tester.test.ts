import { setTimeout as wait } from 'node:timers/promises'
import test from 'ava'
import type { SwarmEvent } from '../../../protocol/effects.ts'
import { GpuTester } from './tester.ts'
import type { GpuVerdict } from './test-gpu.ts'

const WORKS: GpuVerdict = { works: true, problem: '', fix: '', cuda: '13.0', ms: 1 }
const FAILS: GpuVerdict = { works: false, problem: 'error 999', fix: 'restart', cuda: '', ms: 1 }

/** GPUs whose tests end when the test case says so. */
function bench(units: string[], firstPauseMs = 1) {
  const busy = new Set<string>()
  const events: SwarmEvent[] = []
  const tests = new Map<string, (verdict: GpuVerdict) => void>()
  const tester = new GpuTester({
    devices: new Map(units.map((unit, minor) => [unit, { uuid: unit, minor }])),
    test: async ({ uuid }) =>
      await new Promise((resolve) => {
        tests.set(uuid, resolve)
      }),
    isIdle: (unit) => !busy.has(unit),
    onChange: () => {},
    emit: (event) => events.push(event),
    firstPauseMs
  })
  const until = async (is: () => boolean): Promise<void> => {
    while (!is()) await wait(1)
  }
  const end = async (unit: string, verdict: GpuVerdict): Promise<void> => {
    await until(() => tests.has(unit))
    const finish = tests.get(unit)
    tests.delete(unit)
    finish?.(verdict)
  }
  return { tester, tests, busy, events, until, end }
}

test('all GPUs are tested at once, and each can be used as soon as it has passed', async (t) => {
  const { tester, tests, end, until } = bench(['a', 'b', 'c'])
  t.deepEqual(tester.testing, ['a', 'b', 'c'])
  tester.start()
  t.deepEqual([...tests.keys()], ['a', 'b', 'c'])
  await end('b', WORKS)
  await until(() => tester.testing.length === 2)
  t.deepEqual(tester.testing, ['a', 'c'])
  await Promise.all([end('a', WORKS), end('c', WORKS)])
  await until(() => tester.testing.length === 0)
  t.is(tester.failed.size, 0)
  await tester.close()
})

test('a GPU that fails is withheld with reason and remedy, and comes back by itself when it passes', async (t) => {
  const { tester, events, end, until } = bench(['a'])
  tester.start()
  for (let tries = 1; tries <= 3; tries++) {
    await end('a', FAILS)
    await until(() => events.length === tries)
    t.deepEqual([...tester.failed], [['a', 'error 999; restart']])
    t.deepEqual(tester.testing, [])
  }
  await end('a', WORKS)
  await until(() => tester.failed.size === 0)
  t.deepEqual(
    events.map(({ event, againMs }) => [event, againMs]),
    [
      ['gpu:failed', 1],
      ['gpu:failed', 2],
      ['gpu:failed', 4],
      ['gpu:passed', undefined]
    ]
  )
  await tester.close()
})

test('a GPU is never tested while a job has it', async (t) => {
  const { tester, tests, busy, end, until } = bench(['a', 'b'])
  tester.start()
  await Promise.all([end('a', WORKS), end('b', WORKS)])
  await until(() => tester.testing.length === 0)
  busy.add('a')
  tester.request(['a', 'b', 'cpu:0'])
  t.deepEqual(tester.testing, ['a', 'b'])
  t.deepEqual([...tests.keys()], ['b'])
  busy.delete('a')
  await until(() => tests.has('a'))
  await Promise.all([end('a', WORKS), end('b', WORKS)])
  await until(() => tester.testing.length === 0)
  await tester.close()
})

test('after an error of the hardware a GPU is withheld at once, and tested when its job has ended', async (t) => {
  const { tester, tests, busy, end, until } = bench(['a'])
  tester.start()
  await end('a', WORKS)
  await until(() => tester.testing.length === 0)
  busy.add('a')
  tester.reportFault(['a'], 'Xid 79')
  t.deepEqual([...tester.failed], [['a', 'Xid 79']])
  t.is(tests.size, 0)
  busy.delete('a')
  await end('a', WORKS)
  await until(() => tester.failed.size === 0)
  await tester.close()
})

test('asked to try again, all failed GPUs are tested at once, and the answer waits for them', async (t) => {
  const { tester, end, until } = bench(['a'])
  tester.start()
  await end('a', FAILS)
  await until(() => tester.failed.size === 1)
  const retried = tester.retry()
  await end('a', WORKS)
  await retried
  t.is(tester.failed.size, 0)
  await tester.close()
})

test('the answer waits for all failed GPUs, also if there are more than are tested at once', async (t) => {
  const units = Array.from({ length: 9 }, (_, index) => `gpu${index}`)
  const { tester, end, until } = bench(units, 60_000)
  tester.start()
  for (const unit of units) await end(unit, FAILS)
  await until(() => tester.failed.size === units.length)
  let isAnswered = false
  const retried = tester.retry().then(() => (isAnswered = true))
  for (const unit of units.slice(0, 8)) await end(unit, WORKS)
  await until(() => tester.failed.size === 1)
  await new Promise((resolve) => setImmediate(resolve))
  t.false(isAnswered)
  await end('gpu8', WORKS)
  await retried
  t.is(tester.failed.size, 0)
  await tester.close()
})
