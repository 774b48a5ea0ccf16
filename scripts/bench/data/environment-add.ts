/**
 * `environment_add_s`: the extra time, including dependency resolution, that a job takes when one small package is
 * added to its torch requirement, compared with a rerun of the same job.
 * `environment_add_uv_s`: the time to `uv pip install` that package into a venv with torch.
 * `environment_add_over_goal`: the first divided by the goal, which is twice the second, but at least 3 s.
 * The wheels are downloaded in advance, to exclude network time.
 */
import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { execa } from 'execa'
import { NO_RAY } from '../../../protocol/fit/versions.ts'
import { makeIndex } from '../../../testnet/local/_wheels.ts'
import type { Bench } from '../bench.ts'
import { type BenchTestnet, startBenchTestnet, submit } from '../bench-testnet.ts'
import { managedEnvironment, missingForBuilds } from './environment-fixture.ts'

const TORCH = 'torch==2.13.0'
const SMALL_PACKAGES = ['a', 'b', 'c', 'd', 'e'].map((letter) => ({
  name: `small_${letter}`,
  version: '1',
  text: 'value = 7\n'
}))
const MIN_GOAL_S = 3
const JOB_TIMEOUT_MS = 15 * 60_000

export const bench: Bench = {
  measurements: [
    { name: 'environment_add_over_goal', unit: 'ratio', goal: 1, better: 'less' },
    { name: 'environment_add_s', unit: 's', better: 'less' },
    { name: 'environment_add_uv_s', unit: 's', better: 'less' }
  ],
  missing: missingForBuilds,
  run: async (report) => {
    const env = (folder: string): Record<string, string> => ({
      ...makeIndex(join(folder, 'wheels'), SMALL_PACKAGES),
      SWARM_ENVIRONMENTS_DIR: join(folder, 'environments')
    })
    const benchNet = await startBenchTestnet({ providers: 1, cpus: 1, memoryMib: 1536, env })
    try {
      const { path, python } = await managedEnvironment()
      const run = execa({ cwd: benchNet.folder, env: { UV_CACHE_DIR: join(benchNet.folder, 'uv') } })
      const uv = join(path, 'bin', 'uv')
      const install = ['pip', 'install', '--python', 'venv', '--no-index', '--find-links', 'wheels']
      await run(python, ['-m', 'pip', 'download', '--quiet', '--dest', 'wheels', TORCH])
      await run(uv, ['venv', '--python', python, 'venv'])
      await run(uv, [...install, TORCH])
      report(`torch alone: ${(await timeJob(benchNet, [])).toFixed(1)} s`)
      const ratios: number[] = []
      const swarmSeconds: number[] = []
      const uvSeconds: number[] = []
      for (const { name } of SMALL_PACKAGES) {
        const addedS = (await timeJob(benchNet, [name])) - (await timeJob(benchNet, [name]))
        const uvS = (await run(uv, [...install, name])).durationMs / 1000
        ratios.push(addedS / Math.max(2 * uvS, MIN_GOAL_S))
        swarmSeconds.push(addedS)
        uvSeconds.push(uvS)
        report(`${name}: ${addedS.toFixed(2)} s, ${uvS.toFixed(2)} s with uv`)
      }
      return { environment_add_over_goal: ratios, environment_add_s: swarmSeconds, environment_add_uv_s: uvSeconds }
    } finally {
      await benchNet.down()
    }
  }
}

/** The seconds from submission to exit of a program that imports the added packages. */
async function timeJob(benchNet: BenchTestnet, added: string[]): Promise<number> {
  const dir = join(benchNet.folder, 'program')
  const requirements = join(benchNet.folder, 'requirements.txt')
  mkdirSync(dir, { recursive: true })
  writeFileSync(join(dir, 'main.py'), `import ${['torchgen', ...added].join()}\n`)
  writeFileSync(requirements, [TORCH, ...added].join('\n'))
  const job = await submit(benchNet, { nodes: 1, ray: NO_RAY, dir, command: ['python', 'main.py'], requirements })
  const find = (name: string) => benchNet.events.of(job).find(({ event }) => event === name)
  const end = await benchNet.events.until('its end', job, () => find('job:ended'), JOB_TIMEOUT_MS)
  if (end['cause'] !== 'succeeded') throw new Error(`the job failed: ${JSON.stringify(end)}`)
  return (Number(find('program:ended')?.t) - Number(find('job:submitted')?.t)) / 1000
}
