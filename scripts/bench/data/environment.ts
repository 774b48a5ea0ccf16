/**
 * `environment_warm_ms`: the time that a built environment adds to a job on two members, from the submission to the
 * program's first line. Jobs with and without a requirements file run in pairs, and the value is the median of the
 * pairs' differences. Jobs run without Ray, because the time in which two members start Ray on two cores varies by ten
 * times the measurement. The environment is a small wheel, built before the first pair. A large one takes the same time,
 * since its folder is mounted and not copied.
 */
import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { findEnvironment } from '../../../node/lease/environment/environment.ts'
import { whyNot } from '../../../node/machine/privileged/_lab.ts'
import { attachProblem } from '../../../node/machine/privileged/mounts/attach.ts'
import { NO_RAY } from '../../../protocol/fit/versions.ts'
import { makeIndex } from '../../../testnet/local/_wheels.ts'
import { type Bench, median, medianInterval } from '../bench.ts'
import { type BenchTestnet, startBenchTestnet, submit, waitUntilIdle } from '../bench-testnet.ts'

const PROVIDERS = 2
/** This takes two minutes, and the median is then known to about 20 ms. */
const PAIRS = 41

export const bench: Bench = {
  measurements: [{ name: 'environment_warm_ms', unit: 'ms', goal: 50, better: 'less' }],
  missing: async () => {
    if ((await findEnvironment()) === undefined) return 'the managed Python environment: npm run setup'
    return (await whyNot()) || (await attachProblem())
  },
  run: async (report) => {
    const world = await startBenchTestnet({
      providers: PROVIDERS,
      cpus: 1,
      memoryMib: 1536,
      env: (folder) => ({
        ...makeIndex(join(folder, 'wheels'), [{ name: 'tiny_dep', version: '1.2', text: 'value = 7\n' }]),
        SWARM_ENVIRONMENTS_DIR: join(folder, 'environments')
      })
    })
    try {
      const dir = join(world.folder, 'program')
      mkdirSync(dir)
      writeFileSync(join(dir, 'main.py'), 'import numpy\nprint("first line", flush=True)\n')
      const requirements = join(world.folder, 'requirements.txt')
      writeFileSync(requirements, 'tiny_dep\n')
      const built = await timed(world, dir, requirements)
      report(`build: ${Math.round(built.ms)} ms`)
      const differences: number[] = []
      const spans: number[] = []
      for (let pair = 1; pair <= PAIRS; pair++) {
        const first = pair % 2 === 0 ? await timed(world, dir, requirements) : undefined
        const without = await timed(world, dir, undefined)
        const having = first ?? (await timed(world, dir, requirements))
        differences.push(having.ms - without.ms)
        spans.push(...having.spansMs)
        report(`pair ${pair} of ${PAIRS}: ${Math.round(having.ms)} ms with, ${Math.round(without.ms)} ms without`)
      }
      const [low, high] = medianInterval(differences).map(Math.round)
      report(`median difference: ${low} to ${high} ms (95% confidence interval)`)
      report(`environment setup per member: ${Math.round(median(spans))} ms, in parallel with the sandbox`)
      return { environment_warm_ms: differences }
    } finally {
      await world.down()
    }
  }
}

/** The times of one job. */
interface Timed {
  /** Time from the submission to the first line at the lead, by the clock that all processes of this machine share. */
  ms: number
  /**
   * Time in which each member found its environment and added it to the sandbox. Empty for a job without requirements.
   */
  spansMs: number[]
}

async function timed(world: BenchTestnet, dir: string, requirements: string | undefined): Promise<Timed> {
  await waitUntilIdle(world)
  const needed = requirements === undefined ? {} : { requirements }
  const job = await submit(world, { nodes: PROVIDERS, ray: NO_RAY, dir, command: ['python', 'main.py'], ...needed })
  // Each step has its own time limit, since the first job resolves and builds the environment.
  for (const step of requirements === undefined ? [] : ['environment:ready', 'job:started'])
    await world.events.until(step, job, (events) => events.find(({ event }) => event === step))
  const ms = await world.events.until('the program', job, (events) => {
    const failed = events.find(({ event }) => event === 'job:attempt-failed')
    if (failed !== undefined) throw new Error(`an attempt failed: ${JSON.stringify(failed)}`)
    const [begun, ended] = ['job:submitted', 'program:ended'].map(
      (name) => events.find(({ event }) => event === name)?.t
    )
    return begun === undefined || ended === undefined ? undefined : ended - begun
  })
  await world.events.until('its end', job, (events) => events.find(({ event }) => event === 'job:ended'))
  const events = world.events.of(job)
  const spansMs = events.flatMap(({ event, step, ms: took }) =>
    event === 'span' && step === 'environment' ? [Number(took)] : []
  )
  world.events.forget(job)
  return { ms, spansMs }
}
