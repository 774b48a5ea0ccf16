/** Builds the environment of a lock: installs the packages that this host lacks, and links the files of all. */
import { execFile } from 'node:child_process'
import { chmod, rm } from 'node:fs/promises'
import { join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import { promisify } from 'node:util'
import { has } from '../../../machine/privileged/abilities.ts'
import type { IndexNeeds } from '../../../../protocol/fit/indexes.ts'
import { type Base, entriesForPython, isInBase } from '../packages/base.ts'
import { LayerError, LayerErrorCode } from '../errors.ts'
import { explainPip } from '../packages/explain.ts'
import { type PipHost, withFolder } from '../packages/pip.ts'
import { pipProblem } from '../packages/pip-problem.ts'
import type { LockEntry, Requirement } from '../packages/requirements.ts'
import { unlessSilent } from '../packages/silent-index.ts'
import { type UvEnd, withUv } from '../packages/uv.ts'
import { installEach, installTogether } from './installers.ts'
import type { PackageStore, StoredPackage } from './package-store.ts'
import type { WheelMembers, WheelWant } from './wheel-gathering.ts'
import { moveIntoPlace } from '../../../core/disk/sync.ts'

const run = promisify(execFile)

/** How often the size of a build is checked. */
const MEASURE_MS = 2_000
/** A build whose size has not changed for this long stands still, and is ended. */
const STANDSTILL_MS = 5 * 60_000
/** `du` can fail while files come and go, so it is tried several times. If all tries fail, the build fails. */
const MEASURE_TRIES = 4
const MEASURE_PAUSE_MS = 250

/** An environment that a lease needs. */
export interface LayerWant {
  lock: string
  /** The digest of the requirements file that led to the lock, or what `packagesId` makes of it. */
  requirements: string
  /** The text of the requirements file, for error messages. Empty if this member has only the lock. */
  text: string
  /** Whether the lock came from another member. */
  isForeign: boolean
  /** The package indexes that the job chooses. */
  indexes?: IndexNeeds
  packageSketch?: string | undefined
  /** The other members of the job, which may have wheels. */
  members?: WheelMembers
}

/** What to build, and where. */
export interface LayerBuild extends WheelWant {
  /** The lines of the requirements file, for error messages. Empty if only the lock is known. */
  requirements: readonly Requirement[]
  base: Base
  packages: PackageStore
  /** Its place, on the file system of `folder`, which must not exist. */
  target: (packages: readonly StoredPackage[]) => string
  /** Whether the lock came from another provider, whose index may have more packages. */
  isForeign: boolean
}

export interface BuiltLayer {
  /** With all of its packages. */
  sizeBytes: number
  /** Those that it shares. */
  packages: StoredPackage[]
  /** How long it once took to install those that were here already. */
  savedMs: number
}

type Draft = BuiltLayer & { prefix: string }

/** Builds an environment and moves it to `target`. @throws LayerError */
export async function buildLayer(host: PipHost, build: LayerBuild): Promise<BuiltLayer> {
  const { folder, maxBytes } = build
  const entries = await entriesForPython(build.lock, host.environment)
  const lock = entries.filter((entry) => !isInBase(entry, build.base))
  return await withFolder(folder, async () => {
    const tooLargeOrDone = new AbortController()
    const watching = watchSize(host, folder, maxBytes, tooLargeOrDone)
    let draft: Draft
    try {
      draft = await install(host, { ...build, lock, signal: AbortSignal.any([build.signal, tooLargeOrDone.signal]) })
    } finally {
      tooLargeOrDone.abort()
      await watching
    }
    if (draft.sizeBytes > maxBytes) throw tooLarge(draft.sizeBytes, maxBytes)
    const target = build.target(draft.packages)
    await chmod(draft.prefix, 0o755)
    await rm(target, { recursive: true, force: true })
    await moveIntoPlace(draft.prefix, target)
    return draft
  })
}

/** Installs with uv. Whatever uv cannot do is left to pip, which does it or explains what is wrong. */
async function install(host: PipHost, build: LayerBuild): Promise<Draft> {
  const { requirements, isForeign, onProgress } = build
  const byUv = async (flags: string): Promise<UvEnd<Draft>> => {
    const folder = join(build.folder, 'shared')
    // The second try installs the packages that the first one found damaged.
    for (let tries = 1; ; tries++) {
      const end = await fromStore(host, { ...build, folder }, flags)
      if (end !== undefined && 'result' in end) return end
      await rm(folder, { recursive: true, force: true })
      if (end !== undefined || tries === 2) return end ?? { output: 'error: cached packages keep losing files' }
    }
  }
  return await withUv(host, onProgress, byUv, async () => {
    const { code, output, prefix } = await withIndex(host, build, async (want) => await installTogether(host, want))
    if (code !== 0) throw explainPip(pipProblem(output), requirements, { isForeign })
    return { prefix, sizeBytes: await diskUsageBytes(prefix), packages: [], savedMs: 0 }
  })
}

/** Undefined if stored packages were damaged. */
async function fromStore(host: PipHost, build: LayerBuild, flags: string): Promise<UvEnd<Draft> | undefined> {
  const { packages: store, folder, onProgress } = build
  // A variant such as onnxruntime-gpu has to overwrite the plain package, but the lines of a lock have it first.
  const byName = build.lock.toSorted((a, b) => (a.name < b.name ? -1 : 1))
  const entries = new Map(byName.map((entry) => [store.keyOf(entry), entry]))
  // Each would install by itself, and their files would be mixed.
  if (new Set(build.lock.map(({ name }) => name)).size < entries.size)
    return { output: 'error: a package is listed twice' }
  const missing: LockEntry[] = []
  const found: StoredPackage[] = []
  for (const entry of entries.values()) {
    const stored = await store.find(entry)
    if (stored === undefined) missing.push(entry)
    else found.push(stored)
  }
  const savedMs = found.reduce((sum, { buildMs }) => sum + buildMs, 0)
  if (found.length > 0) onProgress(`reusing ${found.length} of ${entries.size} packages`)
  if (missing.length > 0) {
    const startedAt = performance.now()
    const end = await withIndex(host, { ...build, lock: missing }, async (want) => await installEach(host, want, flags))
    if ('output' in end) return end
    found.push(...(await store.add(end.result, performance.now() - startedAt, join(folder, 'drafts'))))
  }
  // By name, so that the result does not depend on what was here before.
  const byKey = new Map(found.map((each) => [each.key, each]))
  const packages = [...entries.keys()].flatMap((key) => byKey.get(key) ?? [])
  const prefix = join(folder, 'layer')
  const ownBytes = await store.link(packages, prefix)
  if (ownBytes === undefined) return undefined
  const sizeBytes = packages.reduce((sum, each) => sum + each.sizeBytes, ownBytes)
  return { result: { prefix, sizeBytes, packages, savedMs } }
}

async function withIndex<T>(host: PipHost, want: WheelWant, work: (want: WheelWant) => Promise<T>): Promise<T> {
  return await unlessSilent((await host.settings()).env, want.signal, async (signal) => await work({ ...want, signal }))
}

/** Aborts a build that becomes too large or stands still, and stops when the build is done. */
async function watchSize(host: PipHost, folder: string, maxBytes: number, build: AbortController): Promise<void> {
  let last = { sizeBytes: 0, at: performance.now() }
  while (!build.signal.aborted) {
    await delay(MEASURE_MS, undefined, { signal: build.signal, ref: false }).catch(() => {})
    if (build.signal.aborted) return
    const sizeBytes = await buildBytes(host, folder).catch((error: unknown) => {
      build.abort(error)
      return undefined
    })
    if (sizeBytes === undefined) return
    if (sizeBytes !== last.sizeBytes) last = { sizeBytes, at: performance.now() }
    if (performance.now() - last.at > STANDSTILL_MS)
      build.abort(new LayerError(LayerErrorCode.failed, 'the installation has made no progress for five minutes'))
    // While pip unpacks and moves files, they can be there twice.
    if (sizeBytes > 2 * maxBytes) build.abort(tooLarge(sizeBytes / 2, maxBytes))
  }
}

async function buildBytes({ privileged }: PipHost, folder: string): Promise<number> {
  let bytes = await diskUsageBytes(folder)
  // Such a folder can move back while it is measured.
  if (has(privileged, 'copies'))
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
 * The space that a folder takes on the disk, according to the host's own `du`, which follows no links. Files that
 * disappear meanwhile do not matter. After any other failure `du` is tried again.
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

/** Runs `du`. `problem` has its errors, except for those about files that disappeared meanwhile. */
async function runDu(folder: string): Promise<{ stdout: string; problem: string }> {
  try {
    const { stdout } = await run('du', ['-skx', '--', folder], { env: { ...process.env, LC_ALL: 'C' } })
    return { stdout, problem: '' }
  } catch (error) {
    const { stdout = '', stderr = '', message } = error as { stdout?: string; stderr?: string; message: string }
    const lines = stderr.split('\n').filter((line) => line !== '' && !line.endsWith('No such file or directory'))
    const hasResult = stdout !== '' && stderr !== ''
    return { stdout, problem: hasResult ? lines.join('; ').slice(0, 500) : message.slice(0, 500) }
  }
}
