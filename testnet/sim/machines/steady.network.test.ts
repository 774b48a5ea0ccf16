/** Heartbeats that bypass the machines change nothing in a run, whatever happens to its nodes. */
import test from 'ava'
import { Run } from '../run.ts'
import { UNCONSTRAINED_NODE, type Scenario } from '../scenario/scenario.ts'
import { testScenario } from '../_world.ts'
import { plainModel } from '../churn/model.ts'
import { exponential } from '../math/distribution.ts'
import { DEFAULT_JOBS_SPEC, type JobsSpec } from '../workload/jobs.ts'
import { MachinesPart } from './part.ts'

const seed = Number(process.env['SWARM_SEED'] ?? 1)
const MINUTE = 60_000
const GPU = { model: 'A100', vramMib: 40_960, units: 1, microPerGpuHour: 1_000_000 }

/** Small jobs on nodes that crash, hang, leave and are cut off. Some nodes both ask and give. */
function scenario(jobs: Partial<JobsSpec>): Scenario {
  return testScenario(0, {
    phases: { initMs: 0, transitionMs: 0, measureMs: 30 * MINUTE },
    population: [
      { ...UNCONSTRAINED_NODE, name: 'provider', count: 16, gpu: GPU, churn: 0 },
      { ...UNCONSTRAINED_NODE, name: 'steady', count: 8, gpu: GPU },
      { ...UNCONSTRAINED_NODE, name: 'requester', count: 3 }
    ],
    churn: [{ type: 'model', model: plainModel(exponential(12 * MINUTE), exponential(2 * MINUTE), { returns: 0.7 }) }],
    workload: {
      jobs: {
        ...DEFAULT_JOBS_SPEC,
        everyMs: 2 * MINUTE,
        nodes: { least: 2, most: 6 },
        durationMs: { meanMs: 6 * MINUTE, shape: 'exponential' },
        minNodesPart: 0.5,
        checkpointEveryMs: MINUTE,
        ...jobs
      }
    },
    faults: [
      { kind: 'mass-leave', atMs: 8 * MINUTE, part: 0.3, how: 'hang', backAfterMs: 5_000 },
      { kind: 'mass-leave', atMs: 20 * MINUTE, part: 0.3, how: 'hang', backAfterMs: 90_000 },
      { kind: 'partition', atMs: 15 * MINUTE, forMs: 20_000, part: 0.4 }
    ]
  })
}

const BACKLOG = { everyMs: MINUTE / 2, waitMs: 3 * MINUTE, nodes: { least: 1, most: 4 } }
const VARIANTS = [{}, { minNodesPart: 0 }, { minNodesPart: 0, ...BACKLOG }]

for (const variant of VARIANTS)
  test(`a run is the same with and without the shortcut for heartbeats, with ${JSON.stringify(variant)}`, (t) => {
    t.log(`seed ${seed}`)
    const run = (
      notesHeartbeats: boolean
    ): { result: ReturnType<Run['finish']>; transitions: number; events: string[] } => {
      const events: string[] = []
      const part = new MachinesPart({
        notesHeartbeats,
        onLine: (line) => events.push(`${line.t} ${line.node} ${line.event}`)
      })
      const made = new Run(scenario(variant), seed, { parts: [part] })
      made.advance(30 * MINUTE)
      return { result: made.finish(), transitions: part.transitions, events }
    }
    const quick = run(true)
    const whole = run(false)
    t.is(quick.result.traceHash, whole.result.traceHash)
    t.deepEqual(quick.result.metrics, whole.result.metrics)
    t.deepEqual(quick.result.ends, whole.result.ends)
    t.deepEqual(quick.events, whole.events)
    t.is(quick.transitions, whole.transitions)
    t.true((quick.result.metrics.counters['jobs_completed'] ?? 0) > 0)
  })
