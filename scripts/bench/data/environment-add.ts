/**
 * `environment_add_s`: how much later a job ends if its requirements have one more small package beside torch, compared
 * with the same job once more. That includes resolving. `environment_add_uv_s`: `uv pip install` of the package into a venv
 * with torch. `environment_add_over_goal` divides the first by twice the second, or by 3 s if that is more. The wheels are
 * downloaded before, so that the network does not count.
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
const SMALL = ['a', 'b', 'c', 'd', 'e'].map((letter) => ({
  name: `small_${letter}`,
  version: '1',
  text: 'value = 7\n'
}))
const ENOUGH_S = 3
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
      ...makeIndex(join(folder, 'wheels'), SMALL),
      SWARM_ENVIRONMENTS_DIR: join(folder, 'environments')
    })
    const world = await startBenchTestnet({ providers: 1, cpus: 1, memoryMib: 1536, env })
    try {
      const { path, python } = await managedEnvironment()
      const run = execa({ cwd: world.folder, env: { UV_CACHE_DIR: join(world.folder, 'uv') } })
      const uv = join(path, 'bin', 'uv')
      const install = ['pip', 'install', '--python', 'venv', '--no-index', '--find-links', 'wheels']
      await run(python, ['-m', 'pip', 'download', '--quiet', '--dest', 'wheels', TORCH])
      await run(uv, ['venv', '--python', python, 'venv'])
      await run(uv, [...install, TORCH])
      report(`torch alone: ${(await secondsOf(world, [])).toFixed(1)} s`)
      const ratios: number[] = []
      const own: number[] = []
      const plain: number[] = []
      for (const { name } of SMALL) {
        const addedS = (await secondsOf(world, [name])) - (await secondsOf(world, [name]))
        const uvS = (await run(uv, [...install, name])).durationMs / 1000
        ratios.push(addedS / Math.max(2 * uvS, ENOUGH_S))
        own.push(addedS)
        plain.push(uvS)
        report(`${name}: ${addedS.toFixed(2)} s, ${uvS.toFixed(2)} s with uv`)
      }
      return { environment_add_over_goal: ratios, environment_add_s: own, environment_add_uv_s: plain }
    } finally {
      await world.down()
    }
  }
}

/** From the submission to the end of a program that imports the added packages. */
async function secondsOf(world: BenchTestnet, added: string[]): Promise<number> {
  const dir = join(world.folder, 'program')
  const requirements = join(world.folder, 'requirements.txt')
  mkdirSync(dir, { recursive: true })
  writeFileSync(join(dir, 'main.py'), `import ${['torchgen', ...added].join()}\n`)
  writeFileSync(requirements, [TORCH, ...added].join('\n'))
  const job = await submit(world, { nodes: 1, ray: NO_RAY, dir, command: ['python', 'main.py'], requirements })
  const find = (name: string) => world.events.of(job).find(({ event }) => event === name)
  const end = await world.events.until('its end', job, () => find('job:ended'), JOB_TIMEOUT_MS)
  if (end['cause'] !== 'succeeded') throw new Error(`the job failed: ${JSON.stringify(end)}`)
  return (Number(find('program:ended')?.t) - Number(find('job:submitted')?.t)) / 1000
}
