/**
 * Builds the Python environment with Optuna when a study first needs it. It is stored next to the managed environment
 * for jobs, and is shared by all of a user's nodes.
 */
import { mkdir, readdir, rm, stat } from 'node:fs/promises'
import { join } from 'node:path'
import { execa, type ExecaError } from 'execa'
import { defaultDataDir } from '../../core/config/paths.ts'
import { removeAbandoned } from '../../lease/environment/environment.ts'
import { EnvironmentError, EnvironmentErrorCode } from '../../lease/environment/errors.ts'
import { withFileLock } from '../../core/disk/file-lock.ts'
import { findPython } from '../../lease/environment/python.ts'
import { NUMPY_VERSION } from '../../lease/environment/versions.ts'
import { moveIntoPlace } from '../../core/disk/sync.ts'
import { environmentBuildRoot } from '../../machine/privileged/monitor/confined.ts'

/** The version that `npm run bench:tune` was measured with. */
export const OPTUNA_VERSION = '5.0.0'

/** How many of pip's last lines are shown if it fails. */
const SHOWN_LINES = 15

/** Omits SciPy and PyTorch, which take 1 GB and which the `gp` searcher also needs. Users install them on demand. */
const PACKAGES = [`optuna==${OPTUNA_VERSION}`, `numpy==${NUMPY_VERSION}`]

export interface TuneEnvironmentOptions {
  /** Swarm's data directory. Default: the user's, which also holds the managed environment */
  dataDir?: string
  python?: string | undefined
  onProgress: (line: string) => void
  /** Cancels the build, which then fails with the signal's reason. */
  signal?: AbortSignal | undefined
}

/**
 * Returns the absolute path of the environment's interpreter. Building a missing environment takes about 15 s.
 * @throws EnvironmentError
 */
export async function ensureOptuna({
  dataDir = defaultDataDir(),
  python,
  onProgress,
  signal
}: TuneEnvironmentOptions): Promise<string> {
  const root = join(environmentBuildRoot(dataDir), 'environments')
  const existing = (await findOptuna(join(dataDir, 'environments'))) ?? (await findOptuna(root))
  if (existing !== undefined) return existing
  const basePython = await findPython(python)
  const key = `${PREFIX}${basePython.minor}-${basePython.arch}`
  return await withFileLock(
    join(root, `${key}.lock`),
    async () => (await findOptuna(root)) ?? (await build(root, key, basePython.executable, onProgress, signal)),
    (pid) => onProgress(`waiting for another process (${pid}) that is building the same environment`),
    signal
  )
}

const PREFIX = `optuna-${OPTUNA_VERSION}-py`

/** Returns the environment's interpreter, or undefined if there is no environment or its base Python is gone. */
async function findOptuna(root: string): Promise<string | undefined> {
  const names = await readdir(root).catch(() => [])
  for (const name of names.filter((each) => each.startsWith(PREFIX)).sort()) {
    const python = join(root, name, 'bin', 'python')
    if ((await stat(python).catch(() => undefined)) !== undefined) return python
  }
  return undefined
}

/**
 * Builds the environment under a temporary name and renames it, so that an interrupted build is never used. The rename
 * is safe because only the interpreter is used, not the scripts, which contain the old path.
 */
async function build(
  root: string,
  key: string,
  python: string,
  onProgress: (line: string) => void,
  signal: AbortSignal | undefined
): Promise<string> {
  const folder = join(root, `.building-${process.pid}-${key}`)
  try {
    await mkdir(root, { recursive: true })
    await removeAbandoned(root)
    await mkdir(folder, { recursive: true })
    onProgress(`creating a Python environment with Optuna ${OPTUNA_VERSION} for the searcher`)
    await run(python, ['-I', '-m', 'venv', folder], folder, signal)
    const interpreter = join(folder, 'bin', 'python')
    const flags = '--no-input --disable-pip-version-check --retries 2 --progress-bar off --only-binary=:all:'.split(' ')
    await run(interpreter, ['-I', '-m', 'pip', 'install', ...flags, ...PACKAGES], folder, signal)
    await rm(join(root, key), { recursive: true, force: true })
    await moveIntoPlace(folder, join(root, key))
    return join(root, key, 'bin', 'python')
  } finally {
    // Processes that pip had started may still write for a moment.
    await rm(folder, { recursive: true, force: true, maxRetries: 5 })
  }
}

/** @param folder takes the temporary files, which a cancelled pip does not remove */
async function run(file: string, args: string[], folder: string, signal: AbortSignal | undefined): Promise<void> {
  try {
    const env = { TMPDIR: folder }
    await execa(file, args, { stdin: 'ignore', all: true, env, ...(signal && { cancelSignal: signal }) })
  } catch (cause) {
    signal?.throwIfAborted()
    const output = String((cause as ExecaError).all ?? (cause as Error).message)
    const outputTail = output.trimEnd().split('\n').slice(-SHOWN_LINES).join('\n')
    throw new EnvironmentError(
      EnvironmentErrorCode.pipFailed,
      `Optuna could not be installed (${file} ${args.slice(0, 4).join(' ')} …). Check network and disk space, or use the random searcher, which needs no Python. The end of its output:\n${outputTail}`,
      { cause }
    )
  }
}
