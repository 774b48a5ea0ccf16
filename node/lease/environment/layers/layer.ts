/**
 * Builds the environment (layer) for a lock, an exact package list: installs the packages that this host lacks, and
 * links the files of all packages into it.
 */
import { execFile } from 'node:child_process'
import { chmod, rm } from 'node:fs/promises'
import { join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import { promisify } from 'node:util'
import { hasAbility } from '../../../machine/privileged/abilities.ts'
import type { IndexNeeds } from '../../../../protocol/fit/indexes.ts'
import { type Base, entriesForPython, isInBase } from '../packages/base.ts'
import { LayerError, LayerErrorCode } from '../errors.ts'
import { explainPip } from '../packages/explain.ts'
import { type PipHost, withFolder } from '../packages/pip.ts'
import { pipProblem } from '../packages/pip-problem.ts'
import type { LockEntry, Requirement } from '../packages/requirements.ts'
import { withIndexWatchdog } from '../packages/silent-index.ts'
import { type UvOutcome, withUv } from '../packages/uv.ts'
import { installEach, installTogether } from './installers.ts'
import type { PackageStore, StoredPackage } from './package-store.ts'
import type { WheelMembers, WheelRequest } from './wheel-gathering.ts'
import { moveIntoPlace } from '../../../core/disk/sync.ts'

const execFileAsync = promisify(execFile)

/** How often the size of a build is checked. */
const MEASURE_INTERVAL_MS = 2_000
/** A build whose size has not changed for this long is stalled, and is aborted. */
const STALL_TIMEOUT_MS = 5 * 60_000
/** `du` can fail while files are being created and deleted, so it is retried. If all tries fail, the build fails. */
const MEASURE_TRIES = 4
const MEASURE_PAUSE_MS = 250

/** A lease's request for an environment. */
export interface LayerRequest {
  lock: string
  /** The digest of the requirements file that the lock was resolved from, or its `packagesId`. */
  requirements: string
  /** The text of the requirements file, for error messages. Empty if this member has only the lock. */
  text: string
  /** Whether the lock came from another member. */
  isForeign: boolean
  /** The package indexes that the job specifies. */
  indexes?: IndexNeeds
  packageSketch?: string | undefined
  /** The other members of the job, which may have wheels. */
  members?: WheelMembers
}

/** What to build, and where. */
export interface LayerBuild extends WheelRequest {
  /** The lines of the requirements file, for error messages. Empty if only the lock is known. */
  requirements: readonly Requirement[]
  /** The packages of the managed environment, on top of which the layer is installed. */
  base: Base
  packages: PackageStore
  /** Returns the environment's final path, which must not exist yet and must be on the same file system as `folder`. */
  target: (packages: readonly StoredPackage[]) => string
  /** Whether the lock came from another provider, whose index may have more packages. */
  isForeign: boolean
}

export interface BuiltLayer {
  /** The total size, including shared packages. */
  sizeBytes: number
  /** The packages that it shares with other environments. */
  packages: StoredPackage[]
  /** The original install time of the packages that were already cached. */
  savedMs: number
}

type StagedLayer = BuiltLayer & { prefix: string }

/** Builds an environment and moves it to `target`. @throws LayerError */
export async function buildLayer(host: PipHost, build: LayerBuild): Promise<BuiltLayer> {
  const { folder, maxBytes } = build
  const entries = await entriesForPython(build.lock, host.environment)
  const lock = entries.filter((entry) => !isInBase(entry, build.base))
  return await withFolder(folder, async () => {
    const tooLargeOrDone = new AbortController()
    const watching = watchSize(host, folder, maxBytes, tooLargeOrDone)
    let stagedLayer: StagedLayer
    try {
      stagedLayer = await install(host, {
        ...build,
        lock,
        signal: AbortSignal.any([build.signal, tooLargeOrDone.signal])
      })
    } finally {
      tooLargeOrDone.abort()
      await watching
    }
    if (stagedLayer.sizeBytes > maxBytes) throw tooLarge(stagedLayer.sizeBytes, maxBytes)
    const target = build.target(stagedLayer.packages)
    await chmod(stagedLayer.prefix, 0o755)
    await rm(target, { recursive: true, force: true })
    await moveIntoPlace(stagedLayer.prefix, target)
    return stagedLayer
  })
}

/** Installs with uv, and falls back to pip, which either succeeds or explains the problem. */
async function install(host: PipHost, build: LayerBuild): Promise<StagedLayer> {
  const { requirements, isForeign, onProgress } = build
  const installWithUv = async (flags: string): Promise<UvOutcome<StagedLayer>> => {
    const folder = join(build.folder, 'shared')
    // The second try installs the packages that the first one found damaged.
    for (let tries = 1; ; tries++) {
      const outcome = await installFromStore(host, { ...build, folder }, flags)
      if (outcome !== undefined && 'result' in outcome) return outcome
      await rm(folder, { recursive: true, force: true })
      if (outcome !== undefined || tries === 2) return outcome ?? { output: 'error: cached packages keep losing files' }
    }
  }
  return await withUv(host, onProgress, installWithUv, async () => {
    const { code, output, prefix } = await withIndexTimeout(
      host,
      build,
      async (request) => await installTogether(host, request)
    )
    if (code !== 0) throw explainPip(pipProblem(output), requirements, { isForeign })
    return { prefix, sizeBytes: await diskUsageBytes(prefix), packages: [], savedMs: 0 }
  })
}

/**
 * Assembles the environment from the package store, installing the missing packages first. Returns undefined if stored
 * packages were damaged.
 */
async function installFromStore(
  host: PipHost,
  build: LayerBuild,
  flags: string
): Promise<UvOutcome<StagedLayer> | undefined> {
  const { packages: store, folder, onProgress } = build
  // Sort by name: a variant such as onnxruntime-gpu must overwrite the plain package, but comes before it in a lock
  // file.
  const byName = build.lock.toSorted((a, b) => (a.name < b.name ? -1 : 1))
  const entries = new Map(byName.map((entry) => [store.keyOf(entry), entry]))
  // Two versions of a package would be installed separately, and their files would be mixed.
  if (new Set(build.lock.map(({ name }) => name)).size < entries.size)
    return { output: 'error: a package is listed twice' }
  const missing: LockEntry[] = []
  const storedPackages: StoredPackage[] = []
  for (const entry of entries.values()) {
    const stored = await store.find(entry)
    if (stored === undefined) missing.push(entry)
    else storedPackages.push(stored)
  }
  const savedMs = storedPackages.reduce((sum, { buildMs }) => sum + buildMs, 0)
  if (storedPackages.length > 0) onProgress(`reusing ${storedPackages.length} of ${entries.size} packages`)
  if (missing.length > 0) {
    const startedAt = performance.now()
    const outcome = await withIndexTimeout(
      host,
      { ...build, lock: missing },
      async (request) => await installEach(host, request, flags)
    )
    if ('output' in outcome) return outcome
    storedPackages.push(...(await store.add(outcome.result, performance.now() - startedAt, join(folder, 'drafts'))))
  }
  // Keep the name order, so that the result does not depend on which packages were cached.
  const byKey = new Map(storedPackages.map((each) => [each.key, each]))
  const packages = [...entries.keys()].flatMap((key) => byKey.get(key) ?? [])
  const prefix = join(folder, 'layer')
  const unsharedBytes = await store.link(packages, prefix)
  if (unsharedBytes === undefined) return undefined
  const sizeBytes = packages.reduce((sum, each) => sum + each.sizeBytes, unsharedBytes)
  return { result: { prefix, sizeBytes, packages, savedMs } }
}

async function withIndexTimeout<T>(
  host: PipHost,
  request: WheelRequest,
  work: (request: WheelRequest) => Promise<T>
): Promise<T> {
  return await withIndexWatchdog(
    (await host.settings()).env,
    request.signal,
    async (signal) => await work({ ...request, signal })
  )
}

/** Aborts a build that grows too large or stalls. Returns when the build is done. */
async function watchSize(host: PipHost, folder: string, maxBytes: number, buildAbort: AbortController): Promise<void> {
  let last = { sizeBytes: 0, at: performance.now() }
  while (!buildAbort.signal.aborted) {
    await delay(MEASURE_INTERVAL_MS, undefined, { signal: buildAbort.signal, ref: false }).catch(() => {})
    if (buildAbort.signal.aborted) return
    const sizeBytes = await buildBytes(host, folder).catch((error: unknown) => {
      buildAbort.abort(error)
      return undefined
    })
    if (sizeBytes === undefined) return
    if (sizeBytes !== last.sizeBytes) last = { sizeBytes, at: performance.now() }
    if (performance.now() - last.at > STALL_TIMEOUT_MS)
      buildAbort.abort(new LayerError(LayerErrorCode.failed, 'the installation has made no progress for five minutes'))
    // While pip unpacks and moves files, they can exist twice.
    if (sizeBytes > 2 * maxBytes) buildAbort.abort(tooLarge(sizeBytes / 2, maxBytes))
  }
}

async function buildBytes({ privileged }: PipHost, folder: string): Promise<number> {
  let bytes = await diskUsageBytes(folder)
  // Some sandboxes temporarily move the build's folders elsewhere. Such a folder can move back while it is measured, so
  // ignore errors.
  if (hasAbility(privileged, 'copies'))
    for (const moved of privileged.movedFolders(folder)) bytes += await diskUsageBytes(moved, 0).catch(() => 0)
  return bytes
}

function tooLarge(sizeBytes: number, maxBytes: number): LayerError {
  const gib = (bytes: number): string => `${(bytes / 2 ** 30).toFixed(1)} GiB`
  return new LayerError(
    LayerErrorCode.full,
    `the environment takes ${gib(sizeBytes)} but this provider's environment cache holds at most ${gib(maxBytes)} (--max-environments)`
  )
}

/**
 * A folder's disk usage according to the host's `du`, which does not follow symlinks. Files that disappear meanwhile
 * are ignored, and any other failure is retried.
 * @throws LayerError failed, with the message of `du`
 */
export async function diskUsageBytes(folder: string, pauseMs = MEASURE_PAUSE_MS): Promise<number> {
  for (let tries = 1; ; tries++) {
    const { stdout, problem } = await runDu(folder)
    const kib = /^([0-9]+)\s/.exec(stdout)?.[1]
    if (kib !== undefined && problem === '') return Number(kib) * 1024
    if (tries < MEASURE_TRIES) {
      await delay(pauseMs)
      continue
    }
    throw new LayerError(
      LayerErrorCode.failed,
      `the size of ${folder} cannot be measured, so the limit for environments cannot be enforced. du reports: ${problem || stdout}`
    )
  }
}

/** Runs `du`. `problem` holds its errors, except those about files that disappeared meanwhile. */
async function runDu(folder: string): Promise<{ stdout: string; problem: string }> {
  try {
    const { stdout } = await execFileAsync('du', ['-skx', '--', folder], { env: { ...process.env, LC_ALL: 'C' } })
    return { stdout, problem: '' }
  } catch (error) {
    const { stdout = '', stderr = '', message } = error as { stdout?: string; stderr?: string; message: string }
    const lines = stderr.split('\n').filter((line) => line !== '' && !line.endsWith('No such file or directory'))
    const hasResult = stdout !== '' && stderr !== ''
    return { stdout, problem: hasResult ? lines.join('; ').slice(0, 500) : message.slice(0, 500) }
  }
}
