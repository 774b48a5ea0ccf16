/**
 * Fixtures for the environment benchmarks: a provider's environment builder in a separate directory, and plain pip as
 * the baseline.
 */
import { execFile } from 'node:child_process'
import { mkdirSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { findEnvironment } from '../../../node/lease/environment/environment.ts'
import type { PythonEnvironment } from '../../../node/lease/environment/python.ts'
import { digestOfText, Layers } from '../../../node/lease/environment/layers/layers.ts'
import { cachedSettings } from '../../../node/lease/environment/packages/pip-settings.ts'
import { whyNoUv } from '../../../node/lease/environment/packages/uv.ts'
import { ownerName, unavailableReason } from '../../../node/machine/privileged/_lab.ts'
import { createPrivileged } from '../../../node/machine/privileged/privileged.ts'
import { readOnlyPaths } from '../../../node/lease/sandbox/spec.ts'

const run = promisify(execFile)
const MAX_BYTES = 50 * 2 ** 30

/** The prerequisite that this machine lacks for these benchmarks, if any. */
export async function missingForBuilds(): Promise<string | undefined> {
  const environment = await findEnvironment()
  if (environment === undefined || whyNoUv(environment) !== undefined)
    return 'the managed Python environment with uv: npm run setup'
  return (await unavailableReason()) || undefined
}

/** The Python environment that Swarm manages (`npm run setup`). Call `missingForBuilds` first. */
export async function managedEnvironment(): Promise<PythonEnvironment> {
  const environment = await findEnvironment()
  if (environment === undefined) throw new Error('no managed Python environment: npm run setup')
  return environment
}

/**
 * Resolves and builds the environment for a requirements file as a job's member does, or reuses one cached in `dir`.
 * @param memberId distinguishes simulated members that share `dir`
 * @returns the elapsed time, and the environment's directory
 */
export async function build(
  dir: string,
  text: string,
  memberId = 'a'
): Promise<{ ms: number; path: string; layers: Layers }> {
  const environment = await managedEnvironment()
  mkdirSync(dir, { recursive: true })
  const layers = new Layers({
    dir,
    maxBytes: MAX_BYTES,
    privileged: createPrivileged({ owner: ownerName(memberId), stateDir: join(dir, `state-${memberId}`) }),
    environment,
    readOnly: readOnlyPaths(environment),
    settings: cachedSettings(environment, process.env),
    wallMs: () => Date.now(),
    onChange: () => {}
  })
  await layers.open()
  try {
    const { signal } = new AbortController()
    const digest = digestOfText(text)
    const startMs = performance.now()
    const lock = await layers.locks.find({ digest, text }, () => {}, signal)
    const request = { lock, text, requirements: digest, lease: memberId, isForeign: false }
    const { path, release } = await layers.use(request, () => {}, signal)
    const ms = performance.now() - startMs
    await release()
    if (path === undefined) throw new Error(`${text.trim()} needs nothing beyond the managed environment`)
    return { ms, path, layers }
  } finally {
    await layers.close()
  }
}

/** Makes a venv and installs the same file with plain pip, without a cache. Only the installation is timed. */
export async function installWithPip(
  venv: string,
  requirements: readonly string[]
): Promise<{ ms: number; python: string }> {
  const { python: managed } = await managedEnvironment()
  rmSync(venv, { recursive: true, force: true })
  await run(managed, ['-I', '-c', 'import sys, venv; venv.create(sys.argv[1], with_pip=True)', venv])
  const python = join(venv, 'bin', 'python')
  const startMs = performance.now()
  await run(python, [
    '-m',
    'pip',
    'install',
    '--quiet',
    '--no-cache-dir',
    '--disable-pip-version-check',
    ...requirements
  ])
  return { ms: performance.now() - startMs, python }
}
