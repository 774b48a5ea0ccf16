/**
 * `environment_warm_ms`: the time that an already built environment adds to a two-member job, from submission to the
 * program's first line. Jobs with and without a requirements file run in pairs, and the value is the median difference.
 * The jobs run without Ray, because Ray's startup time for two members on two cores varies by ten times the measured
 * value. The environment is a small wheel, built before the first pair. A large one takes the same time, since its
 * directory is mounted, not copied.
 */
import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { findEnvironment } from '../../../node/lease/environment/environment.ts'
import { unavailableReason } from '../../../node/machine/privileged/_lab.ts'
import { attachProblem } from '../../../node/machine/privileged/mounts/attach.ts'
import { NO_RAY } from '../../../protocol/fit/versions.ts'
import { makeIndex } from '../../../testnet/local/_wheels.ts'
import { type Bench, median, medianInterval } from '../bench.ts'
import { type BenchTestnet, startBenchTestnet, submit, waitUntilIdle } from '../bench-testnet.ts'

const PROVIDERS = 2
/** This many pairs take two minutes, and give the median to within about 20 ms. */
const PAIRS = 41

export const bench: Bench = {
  measurements: [{ name: 'environment_warm_ms', unit: 'ms', goal: 50, better: 'less' }],
  missing: async () => {
    if ((await findEnvironment()) === undefined) return 'the managed Python environment: npm run setup'
    return (await unavailableReason()) || (await attachProblem())
  },
  run: async (report) => {
    const benchNet = await startBenchTestnet({
      providers: PROVIDERS,
      cpus: 1,
      memoryMib: 1536,
      env: (folder) => ({
        ...makeIndex(join(folder, 'wheels'), [{ name: 'tiny_dep', version: '1.2', text: 'value = 7\n' }]),
        SWARM_ENVIRONMENTS_DIR: join(folder, 'environments')
      })
    })
    try {
      const dir = join(benchNet.folder, 'program')
      mkdirSync(dir)
      writeFileSync(join(dir, 'main.py'), 'import numpy\nprint("first line", flush=True)\n')
      const requirements = join(benchNet.folder, 'requirements.txt')
      writeFileSync(requirements, 'tiny_dep\n')
      const built = await timeJob(benchNet, dir, requirements)
      report(`build: ${Math.round(built.ms)} ms`)
      const differences: number[] = []
      const spans: number[] = []
      for (let pair = 1; pair <= PAIRS; pair++) {
        const first = pair % 2 === 0 ? await timeJob(benchNet, dir, requirements) : undefined
        const withoutEnv = await timeJob(benchNet, dir, undefined)
        const withEnv = first ?? (await timeJob(benchNet, dir, requirements))
        differences.push(withEnv.ms - withoutEnv.ms)
        spans.push(...withEnv.spansMs)
        report(`pair ${pair} of ${PAIRS}: ${Math.round(withEnv.ms)} ms with, ${Math.round(withoutEnv.ms)} ms without`)
      }
      const [low, high] = medianInterval(differences).map(Math.round)
      report(`median difference: ${low} to ${high} ms (95% confidence interval)`)
      report(`environment setup per member: ${Math.round(median(spans))} ms, in parallel with the sandbox`)
      return { environment_warm_ms: differences }
    } finally {
      await benchNet.down()
    }
  }
}

/** The times of one job. */
interface JobTimes {
  /**
   * The time from submission until the program exits, right after its first line. Uses the wall clock that all
   * processes on this machine share.
   */
  ms: number
  /**
   * The time that each member took to find its environment and mount it in the sandbox. Empty for a job without
   * requirements.
   */
  spansMs: number[]
}

async function timeJob(benchNet: BenchTestnet, dir: string, requirements: string | undefined): Promise<JobTimes> {
  await waitUntilIdle(benchNet)
  const requirementsOption = requirements === undefined ? {} : { requirements }
  const job = await submit(benchNet, {
    nodes: PROVIDERS,
    ray: NO_RAY,
    dir,
    command: ['python', 'main.py'],
    ...requirementsOption
  })
  // Each step has its own time limit, since the first job resolves and builds the environment.
  for (const step of requirements === undefined ? [] : ['environment:ready', 'job:started'])
    await benchNet.events.until(step, job, (events) => events.find(({ event }) => event === step))
  const ms = await benchNet.events.until('the program', job, (events) => {
    const failed = events.find(({ event }) => event === 'job:attempt-failed')
    if (failed !== undefined) throw new Error(`an attempt failed: ${JSON.stringify(failed)}`)
    const [begun, ended] = ['job:submitted', 'program:ended'].map(
      (name) => events.find(({ event }) => event === name)?.t
    )
    return begun === undefined || ended === undefined ? undefined : ended - begun
  })
  await benchNet.events.until('its end', job, (events) => events.find(({ event }) => event === 'job:ended'))
  const events = benchNet.events.of(job)
  const spansMs = events.flatMap(({ event, step, ms: took }) =>
    event === 'span' && step === 'environment' ? [Number(took)] : []
  )
  benchNet.events.forget(job)
  return { ms, spansMs }
}
