/**
 * Benchmarks a project whose `uv.lock` has about 100 packages from this machine's package index, one of them without a
 * wheel. Times run from the start of the command to the program's first line.
 * `lock_first_over_uv`: the first `swarm run` on a new provider, divided by `uv run` without a cache.
 * `lock_imported_over_uv`: the same ratio, measured until the program's imports finish. This includes bytecode
 * compilation, which uv defers to import time.
 * `lock_repeat_more_s`: the time of a repeated job after the provider has compiled the bytecode, minus the time of a
 * job without packages.
 */
import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import { execa } from 'execa'
import { pipSettings } from '../../../node/lease/environment/packages/pip-settings.ts'
import { uvEnvironment } from '../../../node/lease/environment/packages/uv.ts'
import { SWARM, testnetEnvironment } from '../../../testnet/local/process.ts'
import type { Bench } from '../bench.ts'
import { startNode, tempFolders } from '../node-process.ts'
import { managedEnvironment, missingForBuilds } from './environment-fixture.ts'

const ROUNDS = 3
const PAIRS = 3
const TIMEOUT_MS = 15 * 60_000
/** This version of Hydra needs an `antlr4-python3-runtime` that has no wheel. */
const DEPENDENCIES =
  'hydra-core==1.3.2 datasets fastapi ipykernel matplotlib optuna pandas pytest rich scikit-learn seaborn sphinx uvicorn'
const IMPORTS = 'hydra, matplotlib.figure, pandas, sklearn.linear_model'
const SWARM_RUN = [SWARM, 'run', '--yes', '--cpus', '1', '--memory', '2GB', '--']

type Variables = Record<string, string>

export const bench: Bench = {
  measurements: [
    { name: 'lock_first_over_uv', unit: 'ratio', goal: 3, better: 'less' },
    { name: 'lock_imported_over_uv', unit: 'ratio', goal: 2, better: 'less' },
    { name: 'lock_repeat_more_s', unit: 's', goal: 0.3, better: 'less' }
  ],
  missing: missingForBuilds,
  run: async (report) => {
    const { folder, remove } = tempFolders()
    using _ = { [Symbol.dispose]: remove }
    const environment = await managedEnvironment()
    const uv = join(environment.path, 'bin', 'uv')
    const { env: pip } = await pipSettings(environment, process.env)
    // Drop this machine's extra indexes, which would count as private indexes in the lock file.
    const { UV_INDEX: _extra, UV_FIND_LINKS: _links, ...index } = uvEnvironment(pip)
    const uvEnv = { ...index, UV_PYTHON: environment.python, UV_PROJECT_ENVIRONMENT: folder('round/venv') }
    const project = writeProgram(folder('project'), IMPORTS)
    const noPackagesDir = writeProgram(folder('plain'), 'os')
    writeFileSync(join(project, 'pyproject.toml'), pyproject(environment.pythonMinor))
    const locked = await execa(uv, ['lock', '--no-cache'], { cwd: project, env: uvEnv, timeout: TIMEOUT_MS })
    report(locked.stderr.split('\n').at(-1) ?? '')
    const firstRatios: number[] = []
    const importRatios: number[] = []
    const repeatOverheadsS: number[] = []
    for (let round = 1; round <= ROUNDS; round++) {
      const local = await timeProgram([uv, 'run', '--frozen', '--cache-dir', folder('round/uv')], project, uvEnv)
      const dataDir = folder('round/node')
      const flags = ['--environments-dir', folder('round/environments'), '--no-map-ports', '--no-public-dht']
      const node = await startNode({ dataDir, flags })
      try {
        const job = async (dir: string): Promise<Times> =>
          await timeProgram(SWARM_RUN, dir, { SWARM_DATA_DIR: dataDir })
        await job(noPackagesDir)
        const cold = await job(project)
        firstRatios.push(cold.startedS / local.startedS)
        importRatios.push(cold.importedS / local.importedS)
        report(`round ${round} of ${ROUNDS}: first job ${formatTimes(cold)}, uv ${formatTimes(local)}`)
        await waitForBytecode(dataDir)
        for (let pair = 0; pair < PAIRS; pair++) {
          const warm = await job(project)
          const noPackages = await job(noPackagesDir)
          repeatOverheadsS.push(warm.startedS - noPackages.startedS)
          report(`repeated job ${formatTimes(warm)}, without packages ${noPackages.startedS.toFixed(1)} s`)
        }
      } finally {
        await node.stop()
      }
      rmSync(folder('round'), { recursive: true })
    }
    return {
      lock_first_over_uv: firstRatios,
      lock_imported_over_uv: importRatios,
      lock_repeat_more_s: repeatOverheadsS
    }
  }
}

async function waitForBytecode(dataDir: string): Promise<void> {
  const signal = AbortSignal.timeout(TIMEOUT_MS)
  while (!/"environment:(not-)?compiled"/.test(readFileSync(join(dataDir, 'events.ndjson'), 'utf8')))
    await delay(500, undefined, { signal })
}

function pyproject(python: string): string {
  const dependencies = JSON.stringify(DEPENDENCIES.split(' '))
  return `[project]\nname = "bench"\nversion = "1"\nrequires-python = "==${python}.*"\ndependencies = ${dependencies}\n`
}

function writeProgram(dir: string, imports: string): string {
  mkdirSync(dir)
  const program = `import time\nstarted = time.time()\nimport ${imports}\nprint("times", started, time.time())\n`
  writeFileSync(join(dir, 'main.py'), program)
  return dir
}

interface Times {
  startedS: number
  importedS: number
}

async function timeProgram([file = '', ...args]: string[], cwd: string, env: Variables): Promise<Times> {
  const options = { cwd, env: testnetEnvironment(env), extendEnv: false, timeout: TIMEOUT_MS }
  const commandStartS = Date.now() / 1000
  const { stdout } = await execa(file, [...args, 'python', 'main.py'], options)
  const [, started, imported] = /times (\S+) (\S+)$/m.exec(stdout) ?? []
  if (started === undefined) throw new Error(`the program printed no times: ${stdout}`)
  return { startedS: Number(started) - commandStartS, importedS: Number(imported) - commandStartS }
}

function formatTimes({ startedS, importedS }: Times): string {
  return `${startedS.toFixed(1)} s (${importedS.toFixed(1)} s with imports)`
}
