/** Finds a Python for the managed environment: the venv with Ray, NumPy and uv that Swarm installs on each provider. */
import { execFile } from 'node:child_process'
import { promisify } from 'node:util'
import { HELPER_TIMEOUT_MS } from '../../machine/privileged/host/awake.ts'
import { EnvironmentError, EnvironmentErrorCode } from './errors.ts'
import { LOCKED_PYTHONS } from './python-lock.ts'
import { OLDEST_PYTHON } from './versions.ts'

const run = promisify(execFile)

/** A fully installed managed environment. */
export interface PythonEnvironment {
  /** The name of its folder, see `environmentKey`. */
  key: string
  /** The absolute path of the venv. Sandboxes see it at the same path. */
  path: string
  /** The absolute path of its interpreter. */
  python: string
  /** The Python installation that the venv uses. Sandboxes need it too. */
  basePrefix: string
  /** Such as `3.11.7`. */
  pythonVersion: string
  /** Such as `3.11`. All members of a job must have the same. */
  pythonMinor: string
  /** Such as `2.60.0`. All members of a job must have the same. */
  rayVersion: string
  numpyVersion: string
}

/** A Python installation. */
export interface PythonInfo {
  /** The absolute path of the real interpreter, not of a pyenv shim or venv. */
  executable: string
  /** `sys.base_prefix`: the folder of the installation, which a sandbox has to see too. */
  basePrefix: string
  /** Such as `3.11.7`. */
  version: string
  /** Such as `3.11`. */
  minor: string
  /** `platform.machine()`, such as `x86_64`. */
  arch: string
  /** Whether it has `venv` and `ensurepip`, which Debian packages separately. */
  venv: boolean
  /** Whether it is a final release of CPython with the GIL and TLS. Ubuntu 22.04's 3.11 is a release candidate. */
  isStandard?: boolean
}

/** The commands that are tried, in this order. The user's own `python3` comes first. */
const CANDIDATES: readonly string[] = [
  'python3',
  '/usr/bin/python3',
  ...LOCKED_PYTHONS.map((minor) => `python${minor}`)
]

const PROBE = `
import json, os, platform, sys, sysconfig
from importlib.util import find_spec
print(json.dumps({
  'executable': os.path.realpath(getattr(sys, '_base_executable', sys.executable)),
  'basePrefix': os.path.realpath(sys.base_prefix),
  'version': platform.python_version(),
  'minor': '%d.%d' % sys.version_info[:2],
  'arch': platform.machine(),
  'venv': bool(find_spec('venv') and find_spec('ensurepip')),
  'isStandard': sys.implementation.name == 'cpython' and sys.version_info.releaselevel == 'final'
    and bool(find_spec('_ssl')) and not sysconfig.get_config_var('Py_GIL_DISABLED')
}))`

/** Runs a script with this Python and its packages, and parses the JSON that it prints. */
export async function queryPython<T>(python: string, script: string, ...args: string[]): Promise<T> {
  const { stdout } = await run(python, ['-I', '-c', script, ...args], { timeout: HELPER_TIMEOUT_MS })
  return JSON.parse(stdout) as T
}

/** Runs a Python to get its details. Returns undefined if it fails to start or times out. */
export async function probePython(command: string): Promise<PythonInfo | undefined> {
  try {
    return await queryPython<PythonInfo>(command, PROBE)
  } catch {
    return undefined
  }
}

/** Returns the minor version of a Python given by version, name or path, or undefined if there is no such Python. */
export async function minorOf(python: string): Promise<string | undefined> {
  const versionInName = /^(?:(?:.*\/)?python)?([23]\.\d{1,2})$/.exec(python)?.[1]
  return versionInName ?? (await probePython(python))?.minor
}

/** Whether a version such as `3.11.7` is at least `OLDEST_PYTHON` and still a Python 3. */
export function isSupportedPython(version: string): boolean {
  return isAtLeast(version, OLDEST_PYTHON[1])
}

function isAtLeast(version: string, oldestMinor: number): boolean {
  const [major, minor] = version.split('.').map(Number)
  return major === OLDEST_PYTHON[0] && (minor ?? 0) >= oldestMinor
}

/**
 * Returns the first Python that has an accepted version and can create venvs.
 * @param preferred a path, name or version such as `3.12` to try instead of the default commands
 * @throws EnvironmentError noPython or noVenv, with a command that fixes the problem
 */
export async function findPython(preferred?: string, oldestMinor: number = OLDEST_PYTHON[1]): Promise<PythonInfo> {
  const candidates = preferred === undefined ? CANDIDATES : commandsOf(preferred)
  const seen: PythonInfo[] = []
  for (const candidate of candidates) {
    const info = await probePython(candidate)
    if (info === undefined) continue
    if (isAtLeast(info.version, oldestMinor) && info.venv) return info
    seen.push(info)
  }
  throw noSuitablePythonError(seen, candidates)
}

/** Finds a system Python of this minor version that is a standard build, so that jobs behave as on other providers. */
export async function findSystemPython(minor: string): Promise<PythonInfo | undefined> {
  for (const candidate of ['python3', '/usr/bin/python3', ...commandsOf(minor)]) {
    const info = await probePython(candidate)
    if (info?.minor === minor && info.venv && info.isStandard === true) return info
  }
  return undefined
}

function commandsOf(preferred: string): string[] {
  return /^\d+\.\d+$/.test(preferred) ? [`python${preferred}`, `/usr/bin/python${preferred}`] : [preferred]
}

/** The error for a machine on which no candidate is suitable. */
export function noSuitablePythonError(seen: readonly PythonInfo[], candidates: readonly string[]): EnvironmentError {
  const oldest = OLDEST_PYTHON.join('.')
  const withoutVenv = seen.find((info) => isSupportedPython(info.version))
  if (withoutVenv !== undefined) {
    return new EnvironmentError(
      EnvironmentErrorCode.noVenv,
      `${withoutVenv.executable} (${withoutVenv.version}) has no venv module. On Debian or Ubuntu: sudo apt-get install -y python${withoutVenv.minor}-venv`
    )
  }
  // If python3 exists and is too old, as on Ubuntu 22.04, installing python3 would change nothing.
  const wanted = seen.length === 0 ? 'python3' : `python${oldest}`
  const found =
    seen.length === 0 ? 'none found' : `found ${seen.map((info) => `${info.version} at ${info.executable}`).join(', ')}`
  return new EnvironmentError(
    EnvironmentErrorCode.noPython,
    `Ray needs Python ${oldest} or newer (${found}; tried ${candidates.join(', ')}). ` +
      `On Debian or Ubuntu: sudo apt-get install -y ${wanted} ${wanted}-venv`
  )
}
