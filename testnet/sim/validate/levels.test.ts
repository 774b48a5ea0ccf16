import test from 'ava'
import { runValidationCheck, type LevelMetric, NOT_MEASURED } from './check.ts'
import { evaluateLevelMetrics, levelChecks } from './levels.ts'

function metric(ours: number | null, theirs: number | null, tolerance?: number): LevelMetric {
  const difference = ours === null || theirs === null ? null : ours / theirs - 1
  return { figure: 'x', unit: 'ms', ours, theirs, difference, ...(tolerance === undefined ? {} : { tolerance }) }
}

test('metrics with a tolerance decide the result, the others do not', (t) => {
  const pass = (...metrics: LevelMetric[]): unknown => evaluateLevelMetrics(metrics, ['S', 'R']).pass
  t.true(pass(metric(109, 100, 0.1), metric(91, 100, 0.1), metric(300, 100)))
  t.false(pass(metric(111, 100, 0.1)))
  t.false(pass(metric(89, 100, 0.1)))
  t.false(pass(metric(null, 100, 0.1)), 'a missing metric fails')
  t.false(pass(metric(100, 100)), 'without any tolerance it fails')
  t.is(evaluateLevelMetrics([metric(120, 100, 0.1)], ['S', 'R']).reason, 'x is off by 20 %')
})

test('all rows are skipped with a reason without real libp2p, and V19 also without root', async (t) => {
  const [v18, v19] = levelChecks
  const rows = await Promise.all(levelChecks.map((check) => runValidationCheck(check, 1)))
  t.deepEqual(
    rows.map(({ id, pass }) => [id, pass]),
    [
      ['V18', 'skipped'],
      ['V19', 'skipped'],
      ['V23', 'skipped']
    ]
  )
  const run = async (): Promise<LevelMetric[]> => [metric(100, 100, 0.1)]
  const levels = { models: run, processes: run, whyNoProcesses: 'needs root' }
  t.is(v18 && (await runValidationCheck(v18, 1, { levels })).pass, true)
  const asUser = v19 && (await runValidationCheck(v19, 1, { levels }))
  t.deepEqual([asUser?.pass, asUser?.reason], ['skipped', 'needs root'])
  t.is(v19 && (await runValidationCheck(v19, 1, { levels: { ...levels, whyNoProcesses: undefined } })).pass, true)
})

test('V19 is skipped on a machine that is too busy to measure, and fails with any other error', async (t) => {
  const [, v19] = levelChecks
  const by = async (error: Error): Promise<unknown> => {
    const processes = (): Promise<never> => Promise.reject(error)
    const levels = { models: processes, processes, whyNoProcesses: undefined }
    return v19 && (await runValidationCheck(v19, 1, { levels })).pass
  }
  t.is(await by(Object.assign(new Error('timers are late'), { code: NOT_MEASURED })), 'skipped')
  t.is(await by(new Error('a process ended')), false)
})
