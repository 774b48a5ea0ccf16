/** Builds the CUDA mock, and injects it into a local program or a job. See ../README.md. */
import { execFile, spawnSync } from 'node:child_process'
import { copyFileSync, globSync } from 'node:fs'
import { homedir } from 'node:os'
import { basename, join } from 'node:path'
import { promisify } from 'node:util'
import { withFileLock } from '../../../node/core/disk/file-lock.ts'
import { findEnvironment } from '../../../node/lease/environment/environment.ts'
import { buildEnvironment } from '../../examples/runner/environment.ts'

const REQUIREMENTS = join(import.meta.dirname, '../../sync/requirements.txt')
const CACHE = join(process.env['XDG_CACHE_HOME'] ?? join(homedir(), '.cache'), 'swarm-mock-cuda')
const BUILD_TIMEOUT_MS = 900_000
const FIND_HEADERS = "import os, sysconfig; os.stat(sysconfig.get_path('include') + '/Python.h')"

export interface MockCuda {
  python: string
  /** The directories of torch and the other requirements, without the mock. */
  packages: string[]
  /** Put this directory on PYTHONPATH to enable the mock. */
  site: string
  /** Install this wheel to enable the mock. */
  wheel: string
  requirements: string
}

/** Why the mock cannot be built here, or '' if it can. */
export async function whyNoMockCuda(): Promise<string> {
  const works = (file: string, ...args: string[]): boolean => spawnSync(file, args, { timeout: 60_000 }).status === 0
  if (!works('g++', '--version')) return 'needs g++'
  if (process.platform !== 'linux' || process.getuid?.() !== 0) return 'needs root on Linux'
  const environment = await findEnvironment()
  if (environment === undefined) return 'needs `npm run setup`'
  return works(`${environment.path}/bin/python`, '-c', FIND_HEADERS) ? '' : 'needs python3-dev'
}

/** Installs the requirements and compiles the mock against their torch, unless both are cached. */
export async function buildMockCuda(requirements = REQUIREMENTS): Promise<MockCuda> {
  const layer = await buildEnvironment(requirements, undefined, undefined, true)
  const packages = globSync(`${layer}/lib/python*/site-packages`)
  const python = `${(await findEnvironment())?.path}/bin/python`
  const signal = AbortSignal.timeout(BUILD_TIMEOUT_MS)
  const env = { PATH: process.env['PATH'], PYTHONPATH: packages.join(':') }
  const { stdout } = await withFileLock(
    join(CACHE, 'lock'),
    async () => await promisify(execFile)(python, [join(import.meta.dirname, 'build.py'), CACHE], { env, signal }),
    () => {},
    signal
  )
  return { python, packages, requirements, ...(JSON.parse(stdout) as Pick<MockCuda, 'site' | 'wheel'>) }
}

/** The environment variables that give `mock.python` and its child processes torch and this many mock GPUs. */
export function mockVariables({ site, packages }: MockCuda, gpus = 1): Record<string, string> {
  return { PYTHONPATH: [site, ...packages].join(':'), MOCK_CUDA_DEVICES: `${gpus}` }
}

/**
 * Copies the wheel into a job's working directory, and returns the `swarm run` flags that give each provider torch and
 * this many mock GPUs. It avoids `--with`, which would resolve the requirements again, because a testnet cannot reach a
 * package index.
 */
export function addMockToJob({ wheel, requirements }: MockCuda, workingDir: string, gpus = 1): string[] {
  copyFileSync(wheel, join(workingDir, basename(wheel)))
  const setup = `pip install --quiet --no-index ${basename(wheel)}`
  return ['--ray', 'none', '--requirements', requirements, '--setup', setup, '--env', `MOCK_CUDA_DEVICES=${gpus}`]
}
