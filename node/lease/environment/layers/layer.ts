/**
 * Builds the environment of a lock. uv or pip installs the wheels that the hashes name and runs none of their code.
 * Everything is byte-compiled.
 */
import { execFile } from 'node:child_process'
import { chmod, mkdir, readdir, rm } from 'node:fs/promises'
import { cpus } from 'node:os'
import { join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import { promisify } from 'node:util'
import type { IndexNeeds } from '../../../../protocol/fit/indexes.ts'
import { type Base, entriesBeyondBase, entriesForPython } from '../packages/base.ts'
import { LayerError, LayerErrorCode } from '../errors.ts'
import { explainPip } from '../packages/explain.ts'
import { buildPhase, PIP, type PipHost, quoted, runPip, withFolder } from '../packages/pip.ts'
import { pipProblem } from '../packages/pip-problem.ts'
import { formatLock, type LockEntry, type Requirement } from '../packages/requirements.ts'
import { unlessSilent } from '../packages/silent-index.ts'
import { UV, type UvEnd, withUv } from '../packages/uv.ts'
import type { StoredWheel } from './wheel-store.ts'
import { gatherWheels, type WheelMembers, type WheelWant } from './wheels.ts'
import { moveIntoPlace } from '../../../core/disk/sync.ts'

const run = promisify(execFile)

/** How often the packages that are there are counted. */
const COUNT_MS = 1_000
/** How often the size of a build is checked. */
const MEASURE_MS = 2_000
/** A build whose size has not changed for this long stands still, and is ended. */
const STANDSTILL_MS = 5 * 60_000
/** `du` can fail while files come and go, so it is tried several times. If all tries fail, the build fails. */
const MEASURE_TRIES = 4
const MEASURE_PAUSE_MS = 250

const WHEELS = '--require-hashes --only-binary=:all: --no-deps --prefix /build/layer'
/** As in a venv, so that Pythons that install to `lib64` have one site directory. */
const MAKE_PREFIX = 'mkdir -p /build/layer/lib && ln -s lib /build/layer/lib64'
const PIP_INSTALL = `${MAKE_PREFIX} && ${PIP} install --ignore-installed --no-warn-script-location --no-compile --progress-bar off ${WHEELS} -r /build/lock.txt`

const COMPILING = 'byte-compiling'

/**
 * Byte-compiling halves the time of `import torch` from 2.6 s to 1.3 s. Files that do not compile, such as templates,
 * are left as they are, and so are the packages' own tests: they are half of all files, and jobs do not import them.
 */
const COMPILE = `echo ${COMPILING}
rm -f /build/layer/.lock
"$0" -I -m compileall -q -j ${cpus().length} -x '/tests/' -s /build/layer -p "\${0%/bin/*}" /build/layer/lib >/dev/null
exit 0`

/** An environment that a lease needs. */
export interface LayerWant {
  lock: string
  /** The digest of the requirements file that led to the lock, or what `packagesId` makes of it for jobs without Ray. */
  requirements: string
  /** The text of the requirements file, for error messages. Empty if this member has only the lock. */
  text: string
  /** Whether the lock came from another member. */
  isForeign: boolean
  /** The package indexes that the job chooses. */
  indexes?: IndexNeeds
  /** The other members of the job, which may have wheels. */
  members?: WheelMembers
}

/** What to build, and where. */
export interface LayerBuild extends WheelWant {
  /** The lines of the requirements file, for error messages. Empty if only the lock is known. */
  requirements: readonly Requirement[]
  base: Base
  /** It has to be on the file system of `folder`, which must not exist. */
  target: string
  /** Whether the lock came from another provider, whose index may have more packages. */
  isForeign: boolean
  /** Whether it is for a job without Ray, which may have packages with which Ray does not run. */
  withoutRay: boolean
}

/** Builds an environment and moves it to `target`. Returns its size in bytes. @throws LayerError */
export async function buildLayer(host: PipHost, build: LayerBuild): Promise<number> {
  const { folder, target, maxBytes, signal } = build
  const entries = await entriesForPython(build.lock, host.environment)
  const missing = await entriesBeyondBase(entries, build.base, host.environment, build)
  return await withFolder(folder, async () => {
    const tooLargeOrDone = new AbortController()
    const watching = watchSize(folder, maxBytes, tooLargeOrDone)
    try {
      const work = async (heard: AbortSignal): Promise<void> => await install(host, build, missing, heard)
      await unlessSilent((await host.settings()).env, AbortSignal.any([signal, tooLargeOrDone.signal]), work)
    } finally {
      tooLargeOrDone.abort()
      await watching
    }
    const layer = join(folder, 'build', 'layer')
    const sizeBytes = await diskUsageBytes(layer)
    if (sizeBytes > maxBytes) throw tooLarge(sizeBytes, maxBytes)
    await chmod(layer, 0o755)
    await rm(target, { recursive: true, force: true })
    await moveIntoPlace(layer, target)
    return sizeBytes
  })
}

/** Installs with uv. Whatever uv cannot do is left to pip, which does it or explains what is wrong. */
async function install(host: PipHost, build: LayerBuild, entries: LockEntry[], signal: AbortSignal): Promise<void> {
  const { requirements, isForeign, onProgress } = build
  const folder = join(build.folder, 'build')
  await mkdir(folder, { mode: 0o700 })
  const onLine = (line: string): void => {
    const phase = line === COMPILING ? `byte-compiling ${entries.length} packages` : buildPhase(line)
    if (phase !== undefined) onProgress(phase)
  }
  const run = { folder, signal, files: { 'lock.txt': formatLock(entries) }, onLine }
  const byUv = async (flags: string): Promise<UvEnd<void>> => {
    const wheels = await gatherWheels(host, { ...build, lock: entries, signal })
    if (wheels.length > 0) onProgress('unpacking the large packages')
    const { script, files } = uvInstall(entries, wheels, flags)
    const over = new AbortController()
    const counting = countPackages(folder, over.signal, (count) =>
      onProgress(`installing packages, ${Math.min(count, entries.length)} of ${entries.length}`)
    )
    const { code, output } = await runPip(
      { ...host, readOnly: [...host.readOnly, ...wheels.map((wheel) => wheel.folder)] },
      { ...run, files, script: `${script} || exit $?\n${COMPILE}` }
    ).finally(() => over.abort())
    await counting
    return code === 0 ? { result: undefined } : { output }
  }
  await withUv(host, onProgress, byUv, async () => {
    await rm(join(folder, 'layer'), { recursive: true, force: true })
    const { code, output } = await runPip(host, { ...run, script: `${PIP_INSTALL} || exit $?\n${COMPILE}` })
    if (code !== 0) throw explainPip(pipProblem(output), requirements, { isForeign })
  })
}

/**
 * Tells how many packages uv has unpacked, whenever it is another number. uv itself names only a few large ones.
 * @param folder in which uv's cache is, below a folder `tmp.…`
 */
export async function countPackages(folder: string, signal: AbortSignal, tell: (count: number) => void): Promise<void> {
  for (let last = 0; !signal.aborted; ) {
    const names = (await readdir(folder).catch(() => [])).filter((name) => name.startsWith('tmp.'))
    const unpacked = names.map(async (name) => await readdir(join(folder, name, 'uv/archive-v0')).catch(() => []))
    const count = (await Promise.all(unpacked)).flat().length
    if (count > last && !signal.aborted) tell((last = count))
    await delay(COUNT_MS, undefined, { signal }).catch(() => {})
  }
}

/** How uv installs a lock of which some wheels are on this disk. */
function uvInstall(
  entries: readonly LockEntry[],
  wheels: readonly StoredWheel[],
  flags: string
): { script: string; files: Record<string, string> } {
  const isStored = ({ hashes }: LockEntry): boolean => wheels.some(({ sha256 }) => hashes.includes(sha256))
  // uv would rather take a wheel from the index than from a folder. Here it is not asked.
  const fromFolders = ['--quiet --no-index', ...wheels.map(({ folder }) => `--find-links ${quoted(folder)}`)].join(' ')
  const steps = [
    { name: 'stored.txt', lock: entries.filter(isStored), options: fromFolders },
    { name: 'others.txt', lock: entries.filter((entry) => !isStored(entry)), options: flags }
  ].filter(({ lock }) => lock.length > 0)
  const install = `${UV} pip install --python "$0" ${WHEELS}`
  return {
    script: [MAKE_PREFIX, ...steps.map(({ name, options }) => `${install} -r /build/${name} ${options}`)].join(' && '),
    files: Object.fromEntries(steps.map(({ name, lock }) => [name, formatLock(lock)]))
  }
}

/** Aborts a build that becomes too large or stands still, and stops when the build is done. */
async function watchSize(folder: string, maxBytes: number, build: AbortController): Promise<void> {
  let last = { sizeBytes: 0, at: performance.now() }
  while (!build.signal.aborted) {
    await delay(MEASURE_MS, undefined, { signal: build.signal, ref: false }).catch(() => {})
    if (build.signal.aborted) return
    const sizeBytes = await diskUsageBytes(folder).catch((error: unknown) => {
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

function tooLarge(sizeBytes: number, maxBytes: number): LayerError {
  const gib = (bytes: number): string => `${(bytes / 2 ** 30).toFixed(1)} GiB`
  return new LayerError(
    LayerErrorCode.full,
    `the environment takes ${gib(sizeBytes)} but this provider's environment cache holds at most ${gib(maxBytes)} (--max-environments-gib)`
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
