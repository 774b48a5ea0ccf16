import { existsSync, readFileSync } from 'node:fs'
import test from 'ava'
import { durationMs, nodeCount } from '../sim/scenario/scenario.ts'
import type { LevelMetric } from '../sim/validate/check.ts'
import { outsideTolerance, packageVersions } from './calibrate.ts'
import { calibrationScenario } from './calibration-scenario.ts'
import type { Calibration } from '../cli/sim/calibrate.ts'
import { runVirtual } from './run.ts'
import { fromJson, toJson } from './json.ts'

const FILE = new URL('../sim/calibration.json', import.meta.url)

test('a row is outside its tolerance if its difference is too large or unknown; rows without a tolerance never are', (t) => {
  const row = (difference: number | null, tolerance?: number): LevelMetric => ({
    figure: 'x',
    unit: '1',
    ours: 1,
    theirs: 1,
    difference,
    ...(tolerance === undefined ? {} : { tolerance })
  })
  t.deepEqual(outsideTolerance([row(0.09, 0.1), row(-0.1, 0.1), row(5)]), [])
  t.is(outsideTolerance([row(0.11, 0.1), row(-0.11, 0.1), row(null, 0.1)]).length, 3)
})

test('the committed calibration is within its tolerances, and was made with the installed versions of libp2p', (t) => {
  t.true(existsSync(FILE), 'make it with `swarm-testnet sim calibrate --write`, as root')
  const { versions, comparisons } = JSON.parse(readFileSync(FILE, 'utf8')) as Calibration
  t.deepEqual(versions, packageVersions(), 'after a change of versions run `swarm-testnet sim calibrate --write`')
  t.true(comparisons.some(({ levels, nodes }) => levels === 'S and R' && nodes >= 60))
  for (const { levels, rows } of comparisons) t.deepEqual(outsideTolerance(rows), [], levels)
})

test('the calibration scenario starts every node once, in order, and can be sent to another process', (t) => {
  const phases = { initMs: 5_000, transitionMs: 1_000, measureMs: 2_000 }
  const scenario = calibrationScenario(7, phases)
  t.is(nodeCount(scenario), 7)
  t.is(durationMs(scenario), 8_000)
  const [churn] = scenario.churn
  if (churn?.type !== 'schedule') return t.fail('its churn is a schedule')
  t.deepEqual(
    churn.schedule.events.map(({ node, event }) => `${event} ${node}`),
    Array.from({ length: 7 }, (_, place) => `up ${place}`)
  )
  t.deepEqual(fromJson(toJson(scenario)), scenario)
})

test('more real nodes than fit into memory are refused before anything starts, with an estimate', async (t) => {
  const error = await t.throwsAsync(runVirtual(calibrationScenario(1_000_000), 1), { name: 'VirtualError' })
  t.regex(error?.message ?? '', /1000000 real nodes take about 20000\.\d GB/)
})
