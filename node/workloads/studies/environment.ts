/**
 * Makes the Python environment with Optuna for searchers when a study first needs it. It lies beside the managed environment
 * of jobs, and all nodes of a user share it.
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
import { buildsIn } from '../../machine/privileged/monitor/confined.ts'

/** The version for which `npm run bench:tune` was measured. */
export const OPTUNA_VERSION = '5.0.0'

/** How many of pip's last lines are shown if it fails. */
const SHOWN_LINES = 15

/** Scipy and torch, which the searcher gp needs too, take 1 GB. Users install them if they need them. */
const PACKAGES = [`optuna==${OPTUNA_VERSION}`, `numpy==${NUMPY_VERSION}`]

export interface TuneEnvironmentOptions {
  /** Swarm's data folder. Default: the user's, which also holds the managed environment */
  dataDir?: string
  python?: string | undefined
  onProgress: (line: string) => void
  /** Cancels the build, which then fails with the signal's reason. */
  signal?: AbortSignal | undefined
}

/**
 * Returns the absolute path of the environment's interpreter. If there is no environment yet, making it takes about 15 s.
 * @throws EnvironmentError
 */
export async function ensureOptuna({
  dataDir = defaultDataDir(),
  python,
  onProgress,
  signal
}: TuneEnvironmentOptions): Promise<string> {
  const root = join(buildsIn(dataDir), 'environments')
  const ready = (await findOptuna(join(dataDir, 'environments'))) ?? (await findOptuna(root))
  if (ready !== undefined) return ready
  const found = await findPython(python)
  const key = `${PREFIX}${found.minor}-${found.arch}`
  return await withFileLock(
    join(root, `${key}.lock`),
    async () => (await findOptuna(root)) ?? (await build(root, key, found.executable, onProgress, signal)),
    (pid) => onProgress(`waiting for another process (${pid}) that is building the same environment`),
    signal
  )
}

const PREFIX = `optuna-${OPTUNA_VERSION}-py`

/** Undefined if there is no environment, or if the Python from which it was made is gone. */
async function findOptuna(root: string): Promise<string | undefined> {
  const names = await readdir(root).catch(() => [])
  for (const name of names.filter((each) => each.startsWith(PREFIX)).sort()) {
    const python = join(root, name, 'bin', 'python')
    if ((await stat(python).catch(() => undefined)) !== undefined) return python
  }
  return undefined
}

/**
 * Makes the environment under another name and renames it, so that an interrupted build is never used. A moved environment
 * works, because only its interpreter is called and none of its scripts, which contain the old path.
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
    onProgress(`creating a Python environment with Optuna ${OPTUNA_VERSION} for the searcher`)
    await run(python, ['-I', '-m', 'venv', folder], signal)
    const interpreter = join(folder, 'bin', 'python')
    const flags = '--no-input --disable-pip-version-check --retries 2 --progress-bar off --only-binary=:all:'.split(' ')
    await run(interpreter, ['-I', '-m', 'pip', 'install', ...flags, ...PACKAGES], signal)
    await rm(join(root, key), { recursive: true, force: true })
    await moveIntoPlace(folder, join(root, key))
    return join(root, key, 'bin', 'python')
  } finally {
    // Processes that pip had started may still write for a moment.
    await rm(folder, { recursive: true, force: true, maxRetries: 5 })
  }
}

async function run(file: string, args: readonly string[], signal: AbortSignal | undefined): Promise<void> {
  try {
    await execa(file, args, { stdin: 'ignore', all: true, ...(signal === undefined ? {} : { cancelSignal: signal }) })
  } catch (cause) {
    signal?.throwIfAborted()
    const output = String((cause as ExecaError).all ?? (cause as Error).message)
    const last = output.trimEnd().split('\n').slice(-SHOWN_LINES).join('\n')
    throw new EnvironmentError(
      EnvironmentErrorCode.pipFailed,
      `Optuna could not be installed (${file} ${args.slice(0, 4).join(' ')} …). Check network and disk space, or use the random searcher, which needs no Python. The end of its output:\n${last}`,
      { cause }
    )
  }
}
