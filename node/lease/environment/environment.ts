/**
 * Finds or builds the managed Python environment: a venv with exact versions of `ray[default]` and numpy. It is built
 * once in the user's data folder, and mounted read-only in the sandboxes of all of the user's nodes.
 */
import { mkdir, readFile, readdir, rm, stat, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { defaultDataDir } from '../../core/config/paths.ts'
import type { Progress, InstallControls } from './command.ts'
import { EnvironmentError, EnvironmentErrorCode } from './errors.ts'
import { install, relocate } from './install.ts'
import { isAlive, withFileLock } from '../../core/disk/file-lock.ts'
import { lockTag } from './layer-names.ts'
import { findSystemPython, findPython, minorOf, type PythonEnvironment, type PythonInfo } from './python.ts'
import { LOCKED_PYTHONS } from './python-lock.ts'
import { standalonePython } from './standalone.ts'
import { DEFAULT_PYTHON, environmentKey, NUMPY_VERSION, RAY_VERSION } from './versions.ts'
import { moveIntoPlace } from '../../core/disk/sync.ts'

/** An environment's metadata file. Its presence marks the environment as complete. */
// `node/python/_swarm_startup` recognizes a managed environment by this name.
const STAMP_FILE = 'swarm-environment.json'

/** Settings of `ensureEnvironment` and `findEnvironment`. */
export interface EnvironmentOptions {
  /** Swarm's data folder. By default `$XDG_DATA_HOME/swarm`, or else `~/.local/share/swarm`. */
  dataDir?: string
  /** Called with a line for each step of a build. */
  onProgress?: Progress
  /** The path, name or version of the Python to use. By default `DEFAULT_PYTHON`. */
  python?: string | undefined
  /** The conda mirror from which to download a Python version that the machine lacks. */
  condaMirror?: string | undefined
  /** Cancels a build. */
  signal?: AbortSignal
}

/**
 * Finds an existing environment in about a millisecond, or returns undefined. If `options.python` is set, the
 * environment must have the same minor version. That Python is executed only if the version cannot be read from its
 * name, as it can from `3.12` or `/opt/bin/python3.12`. If the option is unset, prefers `DEFAULT_PYTHON`, and then the
 * oldest environment.
 */
export async function findEnvironment(options: EnvironmentOptions = {}): Promise<PythonEnvironment | undefined> {
  const root = environmentsDir(options)
  const minor = options.python === undefined ? '' : await minorOf(options.python)
  if (minor === undefined) return undefined
  const prefix = `${environmentKey('', '').split('-py')[0] ?? ''}-py${minor === '' ? '' : `${minor}-`}`
  const names = await oldestFirst(root, prefix)
  // Prefer the current lock file. An environment built from another one works too, but its packages differ from other
  // providers'.
  const tag = lockTag()
  const currentLockFirst = [...names.filter((each) => each.endsWith(tag)), ...names]
  for (const name of [
    ...currentLockFirst.filter((each) => each.includes(`-py${DEFAULT_PYTHON}-`)),
    ...currentLockFirst
  ]) {
    const found = await readStamp(join(root, name))
    if (found !== undefined) return found
  }
  return undefined
}

/** Sorts by build time, so that a version installed for a job does not displace the one that the owner set up. */
async function oldestFirst(root: string, prefix: string): Promise<string[]> {
  const names = (await readdir(root).catch(() => [])).filter((name) => name.startsWith(prefix)).sort()
  const stamps = await Promise.all(names.map((name) => stat(join(root, name, STAMP_FILE)).catch(() => undefined)))
  const builtMs = (name: string): number => stamps[names.indexOf(name)]?.mtimeMs ?? 0
  return names.toSorted((a, b) => builtMs(a) - builtMs(b))
}

/** Finds a node's environment: the user's shared one, or else one in the node's own data folder. */
export async function environmentOfNode(
  node: Pick<EnvironmentOptions, 'python'> & { dataDir: string }
): Promise<PythonEnvironment | undefined> {
  return (await findEnvironment({ python: node.python })) ?? (await findEnvironment(node))
}

/**
 * Finds an environment, or builds one in about 20 s. Safe to call from several processes at once. An interrupted build
 * is never used. If no Python is specified and `DEFAULT_PYTHON` is unavailable, falls back to the system's Python and
 * reports the reason to `onProgress`.
 * @throws EnvironmentError noPython, noVenv, noStandalone, pipFailed, broken
 */
export async function ensureEnvironment(options: EnvironmentOptions = {}): Promise<PythonEnvironment> {
  if (options.python !== undefined) return await ensureFor(options.python, options)
  try {
    return await ensureFor(DEFAULT_PYTHON, options)
  } catch (error) {
    if (!(error instanceof EnvironmentError) || error.code !== EnvironmentErrorCode.noStandalone) throw error
    options.onProgress?.(error.message)
    return (await findCurrent(options)) ?? (await ensureFor((await findPython()).executable, options))
  }
}

async function ensureFor(requestedPython: string, options: EnvironmentOptions): Promise<PythonEnvironment> {
  const find = (): Promise<PythonEnvironment | undefined> => findCurrent({ ...options, python: requestedPython })
  const existing = await find()
  if (existing !== undefined) return existing
  const { onProgress = () => {}, signal, condaMirror } = options
  const root = environmentsDir(options)
  await removeAbandoned(root)
  const python = LOCKED_PYTHONS.includes(requestedPython)
    ? ((await findSystemPython(requestedPython)) ??
      (await standalonePython(requestedPython, { root, condaMirror, onProgress, signal })))
    : await findPython(requestedPython)
  const key = `${environmentKey(python.minor, python.arch)}-${lockTag()}`
  return await withFileLock(
    join(root, `${key}.lock`),
    async () => (await find()) ?? (await build(root, key, python, { onProgress, signal })),
    (pid) => onProgress(`waiting for another process (${pid}) that is building the same environment`),
    signal
  )
}

/** Returns a warning if the machine was set up with a Python version other than the default. */
export function otherPythonWarning({ pythonMinor }: PythonEnvironment): string | undefined {
  if (pythonMinor === DEFAULT_PYTHON) return undefined
  return `this machine has Python ${pythonMinor} and not the default ${DEFAULT_PYTHON}, so it can share a job only with providers that can run ${pythonMinor}`
}

/** Finds an environment that was built from the current lock file. */
async function findCurrent(options: EnvironmentOptions): Promise<PythonEnvironment | undefined> {
  const found = await findEnvironment(options)
  return found !== undefined && isCurrent(found) ? found : undefined
}

/** Whether an environment was built from the current lock file. Older ones still work. */
export function isCurrent({ key }: Pick<PythonEnvironment, 'key'>): boolean {
  return key.endsWith(lockTag())
}

function environmentsDir(options: EnvironmentOptions): string {
  return join(options.dataDir ?? defaultDataDir(), 'environments')
}

async function build(
  root: string,
  key: string,
  python: PythonInfo,
  controls: InstallControls
): Promise<PythonEnvironment> {
  const target = join(root, key)
  const temporary = join(root, `.building-${process.pid}-${key}`)
  try {
    await rm(temporary, { recursive: true, force: true })
    await mkdir(root, { recursive: true })
    await install(python, temporary, controls)
    await relocate(temporary, temporary, target)
    const environment = {
      key,
      path: target,
      python: join(target, 'bin', 'python'),
      basePrefix: python.basePrefix,
      pythonVersion: python.version,
      pythonMinor: python.minor,
      rayVersion: RAY_VERSION,
      numpyVersion: NUMPY_VERSION
    }
    await writeFile(join(temporary, STAMP_FILE), `${JSON.stringify(environment, undefined, 2)}\n`)
    await rm(target, { recursive: true, force: true })
    await moveIntoPlace(temporary, target)
    return environment
  } finally {
    await rm(temporary, { recursive: true, force: true })
  }
}

/** Reads an environment's metadata. Returns undefined if the environment was moved, or if its Python is gone. */
async function readStamp(path: string): Promise<PythonEnvironment | undefined> {
  try {
    const stamp = JSON.parse(await readFile(join(path, STAMP_FILE), 'utf8')) as PythonEnvironment
    await stat(stamp.python)
    return stamp.path === path ? stamp : undefined
  } catch {
    return undefined
  }
}

/**
 * Removes the folders of killed builds, identified by the pid in their names. If an orphaned pip is still writing to
 * one, a later build removes the rest.
 */
export async function removeAbandoned(root: string): Promise<void> {
  for (const name of await readdir(root).catch(() => [])) {
    const pid = /^\.building-(\d+)-/.exec(name)?.[1]
    if (pid === undefined || isAlive(Number(pid))) continue
    await rm(join(root, name), { recursive: true, force: true }).catch(() => {})
  }
}
