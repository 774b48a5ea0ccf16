/**
 * Finds or builds the managed Python environment: a folder with exact versions of `ray[default]` and numpy. It is built
 * once in the user's data folder. Every sandbox of every node of this user then sees it, read-only.
 */
import { mkdir, readFile, readdir, rm, stat, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { defaultDataDir } from '../../core/config/paths.ts'
import type { Progress, Work } from './command.ts'
import { EnvironmentError, EnvironmentErrorCode } from './errors.ts'
import { install, relocate } from './install.ts'
import { isAlive, withFileLock } from '../../core/disk/file-lock.ts'
import { lockTag } from './layer-names.ts'
import { findOwnPython, findPython, minorOf, type PythonEnvironment, type PythonInfo } from './python.ts'
import { LOCKED_PYTHONS } from './python-lock.ts'
import { standalonePython } from './standalone.ts'
import { DEFAULT_PYTHON, environmentKey, NUMPY_VERSION, RAY_VERSION } from './versions.ts'
import { moveIntoPlace } from '../../core/disk/sync.ts'

/** Describes an environment, and shows that it is complete. */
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
  /** Where a Python is downloaded that the machine lacks: the setting of this name. */
  condaMirror?: string | undefined
  /** Cancels a build. */
  signal?: AbortSignal
}

/**
 * Finds an existing environment in about a millisecond. Undefined if there is none. If `options.python` is set, the
 * environment has its minor version. That Python is started only if its name does not contain the version, as in `3.12`
 * or `/opt/bin/python3.12`. Otherwise it is that of `DEFAULT_PYTHON`, or else the first that was built.
 */
export async function findEnvironment(options: EnvironmentOptions = {}): Promise<PythonEnvironment | undefined> {
  const root = environmentsDir(options)
  const minor = options.python === undefined ? '' : await minorOf(options.python)
  if (minor === undefined) return undefined
  const prefix = `${environmentKey('', '').split('-py')[0] ?? ''}-py${minor === '' ? '' : `${minor}-`}`
  const names = await oldestFirst(root, prefix)
  // An environment of another lock works too, but its packages differ from those of other providers.
  const tag = lockTag()
  const byLock = [...names.filter((each) => each.endsWith(tag)), ...names]
  for (const name of [...byLock.filter((each) => each.includes(`-py${DEFAULT_PYTHON}-`)), ...byLock]) {
    const found = await readStamp(join(root, name))
    if (found !== undefined) return found
  }
  return undefined
}

/** By age, so that a version that a job has requested does not replace the one that the owner set up. */
async function oldestFirst(root: string, prefix: string): Promise<string[]> {
  const names = (await readdir(root).catch(() => [])).filter((name) => name.startsWith(prefix)).sort()
  const stamps = await Promise.all(names.map((name) => stat(join(root, name, STAMP_FILE)).catch(() => undefined)))
  const builtMs = (name: string): number => stamps[names.indexOf(name)]?.mtimeMs ?? 0
  return names.toSorted((a, b) => builtMs(a) - builtMs(b))
}

/** Finds the environment of a node with these settings: that of its user, or one in the node's own data folder. */
export async function environmentOfNode(
  node: Pick<EnvironmentOptions, 'python'> & { dataDir: string }
): Promise<PythonEnvironment | undefined> {
  return (await findEnvironment({ python: node.python })) ?? (await findEnvironment(node))
}

/**
 * Finds an environment, or builds one in about 20 s. Several processes can call it at the same time. An interrupted
 * build never counts as an environment. If no Python is named and `DEFAULT_PYTHON` cannot be had, the machine's own is
 * used, and `onProgress` is told why.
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

async function ensureFor(named: string, options: EnvironmentOptions): Promise<PythonEnvironment> {
  const find = (): Promise<PythonEnvironment | undefined> => findCurrent({ ...options, python: named })
  const ready = await find()
  if (ready !== undefined) return ready
  const { onProgress = () => {}, signal, condaMirror } = options
  const root = environmentsDir(options)
  await removeAbandoned(root)
  const python = LOCKED_PYTHONS.includes(named)
    ? ((await findOwnPython(named)) ?? (await standalonePython(named, { root, condaMirror, onProgress, signal })))
    : await findPython(named)
  const key = `${environmentKey(python.minor, python.arch)}-${lockTag()}`
  return await withFileLock(
    join(root, `${key}.lock`),
    async () => (await find()) ?? (await build(root, key, python, { onProgress, signal })),
    (pid) => onProgress(`waiting for another process (${pid}) that is building the same environment`),
    signal
  )
}

/** What it costs that a machine was set up with another Python than the default. Undefined if it was not. */
export function otherPythonWarning({ pythonMinor }: PythonEnvironment): string | undefined {
  if (pythonMinor === DEFAULT_PYTHON) return undefined
  return `this machine has Python ${pythonMinor} and not the default ${DEFAULT_PYTHON}, so it can share a job only with providers that can run ${pythonMinor}`
}

/** Finds an environment that was made from the current lock. */
async function findCurrent(options: EnvironmentOptions): Promise<PythonEnvironment | undefined> {
  const found = await findEnvironment(options)
  return found !== undefined && isCurrent(found) ? found : undefined
}

/** Whether an environment was made from the current lock. Older ones still work. */
export function isCurrent({ key }: Pick<PythonEnvironment, 'key'>): boolean {
  return key.endsWith(lockTag())
}

function environmentsDir(options: EnvironmentOptions): string {
  return join(options.dataDir ?? defaultDataDir(), 'environments')
}

async function build(root: string, key: string, python: PythonInfo, work: Work): Promise<PythonEnvironment> {
  const target = join(root, key)
  const temporary = join(root, `.building-${process.pid}-${key}`)
  try {
    await rm(temporary, { recursive: true, force: true })
    await mkdir(root, { recursive: true })
    await install(python, temporary, work)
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

/** Reads the description of an environment. Undefined if the environment was moved, or if its Python is gone. */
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
 * Removes the folders of killed builds, whose names contain their pids. If a pip is still running and writes to one, a
 * later build removes the rest.
 */
export async function removeAbandoned(root: string): Promise<void> {
  for (const name of await readdir(root).catch(() => [])) {
    const pid = /^\.building-(\d+)-/.exec(name)?.[1]
    if (pid === undefined || isAlive(Number(pid))) continue
    await rm(join(root, name), { recursive: true, force: true }).catch(() => {})
  }
}
