/**
 * Builds the environment of a requirements file before the example's network starts. The nodes of that network cannot
 * reach a package index, but they share the environments of this user and find it ready.
 */
import { glob, mkdtemp, readdir, readFile, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { systemClock } from '../../../node/core/clock.ts'
import { resolveConfig } from '../../../node/core/config/index.ts'
import { withFileLock } from '../../../node/core/disk/file-lock.ts'
import { packagesId } from '../../../node/lease/environment/layer-names.ts'
import { digestOfText } from '../../../node/lease/environment/layers/layers.ts'
import { findProject } from '../../../node/lease/environment/project/packages.ts'
import { markedRayless } from '../../../node/lease/environment/packages/ray/ray-use.ts'
import { withOptionalRequirements } from '../../../node/lease/environment/packages/optional-requirements.ts'
import { openEnvironments } from '../../../node/jobs/running/host/environments.ts'
import { probeHost } from '../../../node/jobs/running/host/host.ts'

/**
 * Owner of the build's processes. No node has this name, so a killed build is cleaned up by the next one. That would also end
 * one that still runs, so they take turns.
 */
const OWNER = 'example-environment'
const LOCK = join(tmpdir(), `swarm-${OWNER}.lock`)

/**
 * Builds the environment of a requirements file, unless it exists. Resolves with its folder, or with '' if Ray's own
 * environment has everything. Rejects with the message that a provider would give.
 * @param onProgress called with lines about the progress
 * @param withoutRay for jobs without Ray, as those of services are
 */
export async function buildEnvironment(
  file: string,
  onProgress: (line: string) => void = () => {},
  signal: AbortSignal = new AbortController().signal,
  withoutRay = false
): Promise<string> {
  const text = await readFile(file, 'utf8')
  const folder = dirname(file)
  const programs = withoutRay ? [] : await Array.fromAsync(glob('**/*.py', { cwd: folder }))
  const marked = await Promise.all(programs.map(async (name) => await textFor(text, folder, ['python', name])))
  return await build([text, ...marked], onProgress, signal, withoutRay)
}

/** The requirements as `swarm run` sends them for a command. */
async function textFor(text: string, folder: string, command: readonly string[]): Promise<string> {
  const { raylessImports } = await findProject(folder, command, { wantsPackages: false, hasRequirements: true })
  return raylessImports === undefined ? text : markedRayless(text, raylessImports)
}

/** Builds the environment that a command finds in its folder without `--requirements`. Resolves as `buildEnvironment`. */
export async function buildFoundEnvironment(
  folder: string,
  command: readonly string[],
  onProgress: (line: string) => void,
  signal: AbortSignal
): Promise<string> {
  const { packages } = await findProject(folder, command)
  if (packages === undefined) return ''
  return await build([await textFor(withOptionalRequirements('', packages.text), folder, command)], onProgress, signal)
}

/** @param texts the first is resolved, and the others get its lock */
async function build(
  texts: [string, ...string[]],
  onProgress: (line: string) => void,
  signal: AbortSignal,
  withoutRay = false
): Promise<string> {
  const onWait = (pid: number): void => onProgress(`another process (${pid}) makes one`)
  return await withFileLock(LOCK, async () => await buildAlone(texts, onProgress, signal, withoutRay), onWait, signal)
}

async function buildAlone(
  [text, ...others]: [string, ...string[]],
  onProgress: (line: string) => void,
  signal: AbortSignal,
  withoutRay: boolean
): Promise<string> {
  const dir = await mkdtemp(join(tmpdir(), 'swarm-environment-'))
  const { config } = resolveConfig({ env: { HOME: process.env['HOME'] }, flags: { dataDir: dir } })
  const environments = await openEnvironments(config, await probeHost(config, OWNER), systemClock)
  if (environments === undefined)
    throw new Error('this machine cannot build environments: run `npm run doctor` for details')
  try {
    const digest = packagesId(digestOfText(text), withoutRay ? 'none' : 'managed')
    const log = (_event: string, { line }: Record<string, unknown>): void => {
      if (typeof line === 'string') onProgress(line)
    }
    const lock = await environments.layers.locks.find({ digest, text }, log, signal)
    for (const other of new Set(others)) await environments.layers.locks.remember(digestOfText(other), lock, true)
    const want = { lock, requirements: digest, text, lease: OWNER, isForeign: false }
    await (await environments.layers.use(want, log, signal)).release()
    await environments.layers.compile(lock, log)
    const used = await environments.layers.use(want, log, signal)
    await used.release()
    return used.path ?? ''
  } finally {
    await environments.close()
    await rm(dir, { recursive: true, force: true })
  }
}

/** All requirements files in an example's folder. */
export async function requirementsIn(folder: string): Promise<string[]> {
  const names = await readdir(folder)
  return names.filter((name) => /^requirements.*\.txt$/.test(name)).sort()
}
