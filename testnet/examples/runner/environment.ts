/**
 * Builds the Python environment for a requirements file before the example's network starts. Its nodes cannot reach a
 * package index, but they share this user's environment cache and find the environment there.
 */
import { glob, mkdtemp, readdir, readFile, rm } from 'node:fs/promises'
import { tmpdir, userInfo } from 'node:os'
import { dirname, join } from 'node:path'
import { systemClock } from '../../../node/core/clock.ts'
import { resolveConfig } from '../../../node/core/config/index.ts'
import { withFileLock } from '../../../node/core/disk/file-lock.ts'
import { packagesId } from '../../../node/lease/environment/layer-names.ts'
import { digestOfText } from '../../../node/lease/environment/layers/layers.ts'
import { findProject } from '../../../node/lease/environment/project/packages.ts'
import { withRaylessMarker } from '../../../node/lease/environment/packages/ray/ray-use.ts'
import { withOptionalRequirements } from '../../../node/lease/environment/packages/optional-requirements.ts'
import { openEnvironments } from '../../../node/jobs/running/host/environments.ts'
import { probeHost } from '../../../node/jobs/running/host/host.ts'

/**
 * The owner name of the build's processes. No node has this name, so the next build cleans up after a killed one. That
 * cleanup would also kill a running build, so a file lock serializes builds.
 */
const OWNER = 'example-environment'
const BUILD_LOCK_PATH = join(userInfo().homedir, '.cache', 'swarm', `${OWNER}.lock`)

/**
 * Builds the environment for a requirements file, unless it exists. Resolves with its folder, or with '' if Ray's own
 * environment already has all packages. Rejects with the error message that a provider would report.
 * @param onProgress called with progress lines
 * @param withoutRay for jobs that do not use Ray, such as services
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
  const perProgramTexts = await Promise.all(
    programs.map(async (name) => await requirementsTextFor(text, folder, ['python', name]))
  )
  return await build([text, ...perProgramTexts], onProgress, signal, withoutRay)
}

/**
 * The requirements text that `swarm run` would send for a command. If the program does not use Ray, the text is marked
 * accordingly.
 */
async function requirementsTextFor(text: string, folder: string, command: readonly string[]): Promise<string> {
  const { raylessImports } = await findProject(folder, command, { wantsPackages: false, hasRequirements: true })
  return raylessImports === undefined ? text : withRaylessMarker(text, raylessImports)
}

/**
 * Builds the environment that Swarm auto-detects for a command run without `--requirements`. Resolves like
 * `buildEnvironment`.
 */
export async function buildDetectedEnvironment(
  folder: string,
  command: readonly string[],
  onProgress: (line: string) => void,
  signal: AbortSignal
): Promise<string> {
  const { packages } = await findProject(folder, command)
  if (packages === undefined) return ''
  return await build(
    [await requirementsTextFor(withOptionalRequirements('', packages.text), folder, command)],
    onProgress,
    signal
  )
}

/** @param texts requirements texts. Only the first is resolved; the others reuse its lockfile. */
async function build(
  texts: [string, ...string[]],
  onProgress: (line: string) => void,
  signal: AbortSignal,
  withoutRay = false
): Promise<string> {
  const onWait = (pid: number): void => onProgress(`another process (${pid}) makes one`)
  return await withFileLock(
    BUILD_LOCK_PATH,
    async () => await buildUnderLock(texts, onProgress, signal, withoutRay),
    onWait,
    signal
  )
}

async function buildUnderLock(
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
    const request = { lock, requirements: digest, text, lease: OWNER, isForeign: false }
    await (await environments.layers.use(request, log, signal)).release()
    await environments.layers.compile(lock, log)
    const environment = await environments.layers.use(request, log, signal)
    await environment.release()
    return environment.path ?? ''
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
