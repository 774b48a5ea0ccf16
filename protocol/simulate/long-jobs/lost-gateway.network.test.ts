/** A service's gateway vanishes, and a standby on another node needs the GPUs of its replica. */
import test, { type ExecutionContext } from 'ava'
import type { JobSpec } from '../../job-spec.ts'
import { createRng } from '../../rng.ts'
import { hash } from '../_seeds.ts'
import { ABSENCES, drawAbsence, drawNight, LAPTOP, MAX_RECONNECT_MS, rivalJob } from '../night-scenario.ts'
import { simulate } from '../run.ts'
import type { FaultPlan, JobPlan } from '../scenario.ts'

const MINUTE_MS = 60_000
const LEAVES_AT_MS = MINUTE_MS
const AWAY_MS = 6 * MINUTE_MS

interface Outage {
  nodes: 1 | 2
  how?: (typeof ABSENCES)[number]
  areFriends?: boolean
  /** In place of the absence. */
  faults?: FaultPlan[]
  times?: JobSpec['times']
}

/** Returns the minutes from the gateway's loss until the standby's replica runs, and how the first replica ended. */
function run(t: ExecutionContext, outage: Outage): { minutes: number; cause: unknown } {
  const { nodes, how = 'suspended', areFriends = true, times = {}, faults } = outage
  const seed = nodes === 1 ? 1 : 3
  const drawn = drawNight(seed, { hash, areFriends, hourMs: MINUTE_MS })
  const job = drawn.jobs[0] as JobPlan
  t.is(job.spec.needs.nodes, nodes)
  const spec = { ...job.spec, needs: { ...job.spec.needs, isService: true }, outlastsSilence: false }
  const standby = {
    ...rivalJob(hash, LEAVES_AT_MS + 10_000),
    spec: { ...spec, command: ['5000', '0'], waitsWhileBusy: true }
  }
  const scenario = {
    ...drawn,
    jobs: [{ ...job, spec: { ...spec, times } }, standby],
    faults: faults ?? drawAbsence(createRng(seed), how, LEAVES_AT_MS, AWAY_MS),
    healAtMs: LEAVES_AT_MS + AWAY_MS + MAX_RECONNECT_MS
  }
  const { problems, outcomes, log } = simulate(seed, { hash, faulty: false, scenario, keepLog: true })
  t.deepEqual(problems, [])
  const started = log.find((line) => line.job === standby.job && line.event === 'job:started')
  const minutes = (Number(started?.['at']) - LEAVES_AT_MS) / MINUTE_MS
  t.log(`seed ${seed}: ${minutes.toFixed(2)} min, ${outcomes[job.job]}`)
  return { minutes, cause: outcomes[job.job] }
}

for (const nodes of [1, 2] as const) {
  for (const how of ABSENCES)
    for (const areFriends of [true, false])
      test(`a replica on ${nodes} ${areFriends ? 'friends' : 'strangers'} yields once its gateway is ${how}`, (t) => {
        const { minutes, cause } = run(t, { nodes, how, areFriends })
        // The two minutes count from the last renewal.
        t.true(minutes > 1.6 && minutes < 3)
        t.regex(String(cause), /^(lapsed|driver-lost|provider-lost)$/)
      })

  test(`a replica on ${nodes} keeps its GPUs while its gateway restarts`, (t) => {
    const faults: FaultPlan[] = [{ type: 'crash', peer: LAPTOP, atMs: LEAVES_AT_MS, downMs: 90_000 }]
    t.is(run(t, { nodes, faults }).cause, 'succeeded')
  })

  test(`a replica on ${nodes} keeps its GPUs for as long as its user has asked`, (t) => {
    const { minutes } = run(t, { nodes, times: { orphanMs: 5 * MINUTE_MS } })
    t.true(minutes > 4.6 && minutes < 6)
  })
}
