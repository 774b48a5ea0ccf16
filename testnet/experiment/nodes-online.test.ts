import test from 'ava'
import { testScenario } from '../sim/_world.ts'
import type { ChurnKind, ChurnEvent } from '../sim/churn/schedule.ts'
import { UNCONSTRAINED_NODE } from '../sim/scenario/scenario.ts'
import { nodesOnlineSeries } from './nodes-online.ts'
import { runOne } from './run-one.ts'
import { ScenarioSchema } from './schema.ts'
import { runValues } from './summary.ts'

const MINUTE = 60_000
const at = (ms: number, node: number, event: ChurnKind): ChurnEvent => ({ t: ms, node, event, identity: 0 })

test('nodes_online weights nodes with the time for which they were online, in buckets that begin with the measured phase', (t) => {
  const scenario = testScenario(3, {
    population: [
      { name: 'a', count: 2, ...UNCONSTRAINED_NODE },
      { name: 'b', count: 1, ...UNCONSTRAINED_NODE }
    ],
    phases: { initMs: 0, transitionMs: 1_445 * MINUTE, measureMs: 2_400 }
  })
  const begin = 1_445 * MINUTE
  const events = [at(begin, 2, 'up'), at(begin + 25, 0, 'hang'), at(begin + 75, 0, 'crash'), at(begin + 200, 0, 'up')]
  const series = nodesOnlineSeries(scenario, { online: [0, 1], events }, begin + 2_400)
  const points = series['nodes_online']?.points.filter(([ms]) => ms >= begin) ?? []
  t.deepEqual(points.slice(0, 4), [
    [begin, 3],
    [begin + 10, 3],
    [begin + 20, 2.5],
    [begin + 30, 2]
  ])
  t.is(points.length, 240)
  t.deepEqual(series['nodes_online/b']?.points.at(-1), [begin + 2_390, 1])
  t.true(series['nodes_online']?.points.every(([ms, value]) => ms >= begin || value === 2))
})

test('a short measured phase after a long transition has its own nodes_online', async (t) => {
  const churn = { on: 'exponential(1h)', off: 'exponential(1h)' }
  const phases = { transition: '1445m', measure: '3m' }
  const file = ScenarioSchema.parse({ name: 'x', phases, population: 60, churn, workload: {} })
  const { metrics } = await runOne({ cell: 0, rep: 0, seed: 1, file, folder: '.' })
  const online = runValues(metrics, 1_445 * MINUTE).find(({ metric }) => metric === 'nodes_online')
  t.true((online?.value ?? 0) > 15 && (online?.value ?? 60) < 45, `${online?.value}`)
  t.true((metrics.series['nodes_online']?.points.filter(([ms]) => ms >= 1_445 * MINUTE).length ?? 0) > 100)
})
