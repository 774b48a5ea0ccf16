/**
 * Builds the managed environment, the venv with Ray that all jobs share: creates it, installs the locked packages, and
 * checks that they can be imported. pip installs uv, and uv installs the rest.
 */
import { lstat, mkdir, readdir, readFile, rm, writeFile } from 'node:fs/promises'
import { basename, dirname, join } from 'node:path'
import { command, type Progress, type InstallControls } from './command.ts'
import type { PythonEnvironment, PythonInfo } from './python.ts'
import { EnvironmentError, EnvironmentErrorCode } from './errors.ts'
import { buildPhase } from './packages/pip.ts'
import { pipSettings } from './packages/pip-settings.ts'
import { isLocked, LOCK_FILE } from './python-lock.ts'
import { hasSshPackage, SSH_REQUIREMENT, sshPackageFolder } from './ssh-package.ts'
import { uvEnvironment } from './packages/uv.ts'
import { NUMPY_VERSION, RAY_VERSION, REQUIREMENTS } from './versions.ts'
import { moveIntoPlace } from '../../core/disk/sync.ts'

/**
 * Builds a complete environment in `folder`, which must not exist yet.
 * @throws EnvironmentError pipFailed or broken
 */
export async function install(
  python: PythonInfo,
  folder: string,
  { onProgress, signal }: InstallControls
): Promise<void> {
  onProgress(`making a Python ${python.version} environment`)
  await command(python.executable, ['-I', '-m', 'venv', folder], { signal })
  const venvPython = join(folder, 'bin', 'python')
  const onLine = (line: string): void => {
    const phase = buildPhase(line)
    if (phase !== undefined) onProgress(phase)
  }
  const unlockedReason = isLocked(python.minor, python.arch)
    ? await installLocked(folder, venvPython, { onLine, signal })
    : `the lock has no wheels for Python ${python.minor} on ${python.arch}`
  if (unlockedReason !== undefined) {
    onProgress(`installing the newest packages instead of the locked ones: ${unlockedReason}`)
    await command(venvPython, [...PIP_INSTALL, ...REQUIREMENTS], { onLine, signal })
  }
  onProgress('checking that Ray imports')
  await checkImports(venvPython)
}

/**
 * Installs the SSH server that gives access to running jobs, if it is missing. Takes about a second.
 * @throws EnvironmentError pipFailed
 */
export async function installSshPackage(environment: PythonEnvironment, onProgress: Progress): Promise<void> {
  if (hasSshPackage(environment)) return
  const folder = sshPackageFolder(environment)
  // If this process is killed, the next environment build removes folders named like this.
  const buildDir = join(dirname(folder), `.building-${process.pid}-${basename(folder)}`)
  const requirementsFile = join(buildDir, 'list.txt')
  onProgress('installing the SSH server for SSH access to running jobs')
  try {
    await mkdir(buildDir, { recursive: true, mode: 0o755 })
    await writeFile(requirementsFile, SSH_REQUIREMENT)
    await command(environment.python, [...PIP_INSTALL, '--target', buildDir, ...LOCKED_INSTALL_ARGS, requirementsFile])
    await rm(requirementsFile)
    await moveIntoPlace(buildDir, folder)
  } catch (error) {
    // Another process may have installed it first.
    if (!hasSshPackage(environment)) throw error
  } finally {
    await rm(buildDir, { recursive: true, force: true })
  }
}

/** Arguments for a non-interactive `pip install`, which uses the host's own index settings. */
export const PIP_INSTALL = [
  '-m',
  'pip',
  'install',
  '--no-input',
  '--disable-pip-version-check',
  '--progress-bar',
  'off'
]
export const LOCKED_INSTALL_ARGS = ['--no-deps', '--require-hashes', '--only-binary=:all:', '-r']

type RunOptions = Pick<InstallControls, 'signal'> & { onLine: Progress }

/**
 * Installs exactly the locked packages. Returns the reason if this host's index lacks one, for example because a mirror
 * is out of date.
 * @throws EnvironmentError pipFailed, for any other failure
 */
async function installLocked(folder: string, venvPython: string, runOptions: RunOptions): Promise<string | undefined> {
  const uvRequirementsFile = join(folder, 'uv.txt')
  const cache = join(folder, '.uv-cache')
  try {
    const lines = (await readFile(LOCK_FILE, 'utf8')).split('\n')
    await writeFile(uvRequirementsFile, `${lines.find((line) => line.startsWith('uv==')) ?? ''}\n`)
    await command(venvPython, [...PIP_INSTALL, ...LOCKED_INSTALL_ARGS, uvRequirementsFile], {
      signal: runOptions.signal
    })
    const { env } = await pipSettings({ python: venvPython }, process.env)
    const uvArgs = [
      'pip',
      'install',
      '--python',
      venvPython,
      '--cache-dir',
      cache,
      '--compile-bytecode',
      ...LOCKED_INSTALL_ARGS,
      LOCK_FILE
    ]
    await command(join(folder, 'bin', 'uv'), uvArgs, { ...runOptions, env: uvEnvironment(env) })
    return undefined
  } catch {
    return await installLockedWithPip(venvPython, runOptions)
  } finally {
    await rm(uvRequirementsFile, { force: true })
    await rm(cache, { recursive: true, force: true })
  }
}

/** The fallback if uv fails. Users are also more familiar with pip's error messages. */
async function installLockedWithPip(venvPython: string, runOptions: RunOptions): Promise<string | undefined> {
  try {
    await command(venvPython, [...PIP_INSTALL, ...LOCKED_INSTALL_ARGS, LOCK_FILE], runOptions)
    return undefined
  } catch (error) {
    const [, missing] = /No matching distribution found for (\S+)/.exec((error as Error).message) ?? []
    if (missing === undefined) throw error
    return `the package index has no ${missing}`
  }
}

async function checkImports(python: string): Promise<void> {
  const source = 'import ray, ray.scripts.scripts, numpy; print(ray.__version__, numpy.__version__)'
  const lastLine = await command(python, ['-I', '-c', source])
  if (lastLine !== `${RAY_VERSION} ${NUMPY_VERSION}`) {
    throw new EnvironmentError(
      EnvironmentErrorCode.broken,
      `the new environment reports "${lastLine}" instead of "${RAY_VERSION} ${NUMPY_VERSION}"; remove other Python settings of this account and try again`
    )
  }
}

/**
 * Makes an environment that was built in `from` work in `to`. Its scripts contain the absolute path of their
 * interpreter, so the path is replaced in the text files of `bin/` and in pyvenv.cfg.
 */
export async function relocate(folder: string, from: string, to: string): Promise<void> {
  const bin = join(folder, 'bin')
  const names = (await readdir(bin)).map((name) => join(bin, name))
  for (const path of [...names, join(folder, 'pyvenv.cfg')]) {
    if (!(await lstat(path)).isFile()) continue
    const content = await readFile(path)
    if (content.includes(0) || !content.includes(from)) continue
    await writeFile(path, content.toString('utf8').replaceAll(from, to))
  }
}
