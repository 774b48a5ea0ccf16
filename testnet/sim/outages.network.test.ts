/** How the protocol treats silent, dead and lost members. */
import test from 'ava'
import type { LogLine } from '../../protocol/checker/checker.ts'
import { testScenario } from './_world.ts'
import { MachinesPart } from './machines/part.ts'
import { Run } from './run.ts'
import type { Change } from './scenario/modules.ts'
import { UNCONSTRAINED_NODE } from './scenario/scenario.ts'
import { DEFAULT_JOBS_SPEC, type JobsSpec } from './workload/jobs.ts'

const MINUTE = 60_000
const END_MS = 20 * MINUTE
const GPU = { model: 'A100', vramMib: 40_960, units: 1, microPerGpuHour: 1_000_000 }

interface Case {
  victim: 'lead' | 'worker'
  /** What happens to the victim, and in which minute. */
  steps: Partial<Record<Change | 'cut' | 'heal', number>>
  jobs?: Partial<JobsSpec>
  providers?: number
}

/** Runs one job of eight minutes on three providers. */
function play({ victim, steps, jobs, providers = 3 }: Case, notesHeartbeats = true) {
  const durationMs = { meanMs: 8 * MINUTE, shape: 'constant' } as const
  const scenario = testScenario(0, {
    phases: { initMs: 0, transitionMs: 0, measureMs: END_MS },
    population: [
      { ...UNCONSTRAINED_NODE, name: 'provider', count: providers, gpu: GPU },
      { ...UNCONSTRAINED_NODE, name: 'requester', count: 1 }
    ],
    workload: { jobs: { ...DEFAULT_JOBS_SPEC, atMs: [1_000], nodes: { least: 3, most: 3 }, durationMs, ...jobs } },
    // Nodes keep journals only in a scenario with faults.
    faults: [{ kind: 'mass-leave', atMs: 0, part: 0, how: 'crash' }]
  })
  const lines: LogLine[] = []
  const part = new MachinesPart({ notesHeartbeats, onLine: (line) => lines.push(line) })
  const run = new Run(scenario, 1, { parts: [part] })
  const lineOf = (name: string): LogLine => lines.find(({ event }) => event === name) as LogLine
  run.advance(MINUTE)
  const started = lineOf('job:started')
  const peer = (started['peers'] as string[]).find((each) => (each === started['driver']) === (victim === 'lead'))
  const node = Number(peer?.slice(1))
  for (const [step, minute] of Object.entries(steps)) {
    run.advance(minute * MINUTE)
    if (step === 'cut') run.world.partitions.split(0, (each) => each === node)
    else if (step === 'heal') run.world.partitions.end(0)
    else {
      run.world.online[node] = Number(step === 'up' || step === 'resume')
      part.onChange(node, step as Change)
    }
  }
  run.advance(END_MS)
  const { ends, violations, traceHash } = run.finish()
  const events = lines.map(({ event }) => event)
  const minutes = (lineOf('job:ended').t - lineOf('job:submitted').t) / MINUTE
  return { succeeded: 'succeeded' in ends, minutes, events, violations, traceHash }
}

const SILENCES: Array<[title: string, steps: Case['steps'], succeeds: boolean, endsByMinute: number]> = [
  ['survives five minutes without the link', { cut: 1, heal: 6 }, true, 14],
  ['survives a hang', { hang: 1, resume: 4 }, true, 12],
  ['ends after a longer outage', { cut: 1, heal: 15 }, false, 9],
  ['ends promptly after the crash', { crash: 1 }, false, 2],
  ['ends promptly after the unseen restart', { cut: 1, crash: 1.5, up: 2, heal: 3 }, false, 4]
]

for (const victim of ['lead', 'worker'] as const)
  for (const [title, steps, succeeds, endsByMinute] of SILENCES)
    test(`a job that cannot restart ${title} of its ${victim}`, (t) => {
      const result = play({ victim, steps })
      t.is(result.succeeded, succeeds)
      t.true(result.minutes < endsByMinute, `${result.minutes} minutes`)
      t.deepEqual(result.violations, [])
      t.deepEqual(result, play({ victim, steps }, false), 'the heartbeat fast path changes nothing')
    })

const LOSSES: Array<[title: string, loss: Omit<Case, 'victim'>, heals: boolean]> = [
  ['a spare provider replaces a lost Ray worker', { steps: { crash: 1 }, providers: 4 }, true],
  ['a lost Ray worker joins again', { steps: { cut: 1, heal: 1.5 } }, true],
  ['a job without Ray gets no new worker', { steps: { crash: 1 }, providers: 4, jobs: { usesRay: false } }, false]
]

for (const [title, loss, heals] of LOSSES)
  test(title, (t) => {
    const elastic: Case = { ...loss, victim: 'worker', jobs: { ...loss.jobs, minNodesPart: 0.5 } }
    const result = play(elastic)
    t.true(result.succeeded)
    t.is(result.events.filter((event) => event === 'job:started').length, 1)
    t.is(result.events.includes('job:member-joined'), heals)
    t.is(result.minutes < 12, heals, `${result.minutes} minutes; two providers need 12`)
    t.deepEqual(result.violations, [])
    t.deepEqual(result, play(elastic, false), 'the heartbeat fast path changes nothing')
  })
