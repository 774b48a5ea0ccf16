/**
 * Builds the managed environment: makes a venv, installs the locked packages, and checks that they can be imported. pip
 * installs uv first, and uv the others.
 */
import { lstat, mkdir, readdir, readFile, rm, writeFile } from 'node:fs/promises'
import { basename, dirname, join } from 'node:path'
import { command, type Progress, type Work } from './command.ts'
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
 * Makes a complete environment in `folder`, which must not exist yet.
 * @throws EnvironmentError pipFailed or broken
 */
export async function install(python: PythonInfo, folder: string, { onProgress, signal }: Work): Promise<void> {
  onProgress(`making a Python ${python.version} environment`)
  await command(python.executable, ['-I', '-m', 'venv', folder], { signal })
  const inside = join(folder, 'bin', 'python')
  const onLine = (line: string): void => {
    const phase = buildPhase(line)
    if (phase !== undefined) onProgress(phase)
  }
  const why = isLocked(python.minor, python.arch)
    ? await installLocked(folder, inside, { onLine, signal })
    : `the lock has no wheels for Python ${python.minor} on ${python.arch}`
  if (why !== undefined) {
    onProgress(`installing the newest packages instead of the locked ones: ${why}`)
    await command(inside, [...PIP_INSTALL, ...REQUIREMENTS], { onLine, signal })
  }
  onProgress('checking that Ray imports')
  await check(inside)
}

/**
 * Installs the SSH server for running jobs if it is missing, in about a second.
 * @throws EnvironmentError pipFailed
 */
export async function installSshPackage(environment: PythonEnvironment, onProgress: Progress): Promise<void> {
  if (hasSshPackage(environment)) return
  const folder = sshPackageFolder(environment)
  // The next build of an environment removes such a folder if its process was killed.
  const building = join(dirname(folder), `.building-${process.pid}-${basename(folder)}`)
  const list = join(building, 'list.txt')
  onProgress('installing the SSH server for SSH access to running jobs')
  try {
    await mkdir(building, { recursive: true, mode: 0o755 })
    await writeFile(list, SSH_REQUIREMENT)
    await command(environment.python, [...PIP_INSTALL, '--target', building, ...LOCKED, list])
    await rm(list)
    await moveIntoPlace(building, folder)
  } catch (error) {
    // Another process may have been faster.
    if (!hasSshPackage(environment)) throw error
  } finally {
    await rm(building, { recursive: true, force: true })
  }
}

/** Arguments for pip. It uses the host's own index settings, and never asks questions. */
export const PIP_INSTALL = [
  '-m',
  'pip',
  'install',
  '--no-input',
  '--disable-pip-version-check',
  '--progress-bar',
  'off'
]
export const LOCKED = ['--no-deps', '--require-hashes', '--only-binary=:all:', '-r']

type Follow = Pick<Work, 'signal'> & { onLine: Progress }

/**
 * Installs exactly what the lock names. Returns the reason if this host's index does not have all of it, as a mirror
 * that is behind. @throws EnvironmentError pipFailed, for any other reason
 */
async function installLocked(folder: string, inside: string, follow: Follow): Promise<string | undefined> {
  const first = join(folder, 'uv.txt')
  const cache = join(folder, '.uv-cache')
  try {
    const lines = (await readFile(LOCK_FILE, 'utf8')).split('\n')
    await writeFile(first, `${lines.find((line) => line.startsWith('uv==')) ?? ''}\n`)
    await command(inside, [...PIP_INSTALL, ...LOCKED, first], { signal: follow.signal })
    const { env } = await pipSettings({ python: inside }, process.env)
    const uv = ['pip', 'install', '--python', inside, '--cache-dir', cache, '--compile-bytecode', ...LOCKED, LOCK_FILE]
    await command(join(folder, 'bin', 'uv'), uv, { ...follow, env: uvEnvironment(env) })
    return undefined
  } catch {
    return await installLockedWithPip(inside, follow)
  } finally {
    await rm(first, { force: true })
    await rm(cache, { recursive: true, force: true })
  }
}

/** pip has the last word if uv fails, and its message is the one that people know. */
async function installLockedWithPip(inside: string, follow: Follow): Promise<string | undefined> {
  try {
    await command(inside, [...PIP_INSTALL, ...LOCKED, LOCK_FILE], follow)
    return undefined
  } catch (error) {
    const [, missing] = /No matching distribution found for (\S+)/.exec((error as Error).message) ?? []
    if (missing === undefined) throw error
    return `the package index has no ${missing}`
  }
}

async function check(python: string): Promise<void> {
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
