/**
 * Builds the managed environment: makes a venv, installs the locked packages, and checks that they can be imported. pip
 * installs uv first, and uv the others.
 */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { lstat, mkdir, readdir, readFile, rename, rm, writeFile } from 'node:fs/promises'
import { basename, dirname, join } from 'node:path'
import { createInterface } from 'node:readline'
import type { Readable } from 'node:stream'
import type { PythonEnvironment, PythonInfo } from './python.ts'
import { EnvironmentError, EnvironmentErrorCode } from './errors.ts'
import { buildPhase } from './packages/pip.ts'
import { pipSettings } from './packages/pip-settings.ts'
import { isLocked, LOCK_FILE } from './python-lock.ts'
import { hasSshPackage, SSH_REQUIREMENT, sshPackageFolder } from './ssh-package.ts'
import { uvEnvironment } from './packages/uv.ts'
import { NUMPY_VERSION, RAY_VERSION, REQUIREMENTS } from './versions.ts'

/** Called with a line for a person, such as `downloading ray 2.60.0 (78.3 MB)`. */
export type Progress = (line: string) => void

/** How many of pip's last lines an error message has. */
const LAST_LINES = 15

/** Variables that could make pip or venv install to another place. */
const MISLEADING = /^(PYTHON(HOME|PATH|STARTUP)|VIRTUAL_ENV|PIP_(TARGET|PREFIX|ROOT|USER))$/

/**
 * Makes a complete environment in `folder`, which must not exist yet.
 * @throws EnvironmentError pipFailed or broken
 */
export async function install(python: PythonInfo, folder: string, onProgress: Progress): Promise<void> {
  onProgress(`making a Python ${python.version} environment`)
  await command(python.executable, ['-I', '-m', 'venv', folder])
  const inside = join(folder, 'bin', 'python')
  const onLine = (line: string): void => {
    const phase = buildPhase(line)
    if (phase !== undefined) onProgress(phase)
  }
  const why = isLocked(python.minor, python.arch)
    ? await installLocked(folder, inside, onLine)
    : `the lock has no wheels for Python ${python.minor} on ${python.arch}`
  if (why !== undefined) {
    onProgress(`installing the newest packages instead of the locked ones: ${why}`)
    await command(inside, [...PIP_INSTALL, ...REQUIREMENTS], onLine)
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
    await rename(building, folder)
  } catch (error) {
    // Another process may have been faster.
    if (!hasSshPackage(environment)) throw error
  } finally {
    await rm(building, { recursive: true, force: true })
  }
}

/** Arguments for pip. It uses the host's own index settings, and never asks questions. */
const PIP_INSTALL = ['-m', 'pip', 'install', '--no-input', '--disable-pip-version-check', '--progress-bar', 'off']
const LOCKED = ['--no-deps', '--require-hashes', '--only-binary=:all:', '-r']

/**
 * Installs exactly what the lock names. Returns the reason if this host's index does not have all of it, as a mirror
 * that is behind. @throws EnvironmentError pipFailed, for any other reason
 */
async function installLocked(folder: string, inside: string, onLine: Progress): Promise<string | undefined> {
  const first = join(folder, 'uv.txt')
  const cache = join(folder, '.uv-cache')
  try {
    const lines = (await readFile(LOCK_FILE, 'utf8')).split('\n')
    await writeFile(first, `${lines.find((line) => line.startsWith('uv==')) ?? ''}\n`)
    await command(inside, [...PIP_INSTALL, ...LOCKED, first])
    const { env } = await pipSettings({ python: inside }, process.env)
    const uv = ['pip', 'install', '--python', inside, '--cache-dir', cache, '--compile-bytecode', ...LOCKED, LOCK_FILE]
    await command(join(folder, 'bin', 'uv'), uv, onLine, uvEnvironment(env))
    return undefined
  } catch {
    return await installLockedWithPip(inside, onLine)
  } finally {
    await rm(first, { force: true })
    await rm(cache, { recursive: true, force: true })
  }
}

/** pip has the last word if uv fails, and its message is the one that people know. */
async function installLockedWithPip(inside: string, onLine: Progress): Promise<string | undefined> {
  try {
    await command(inside, [...PIP_INSTALL, ...LOCKED, LOCK_FILE], onLine)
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
 * Runs a program, and returns its last line. Its umask is 022, because the users of sandboxes have to read the files that it
 * makes.
 */
async function command(
  file: string,
  args: readonly string[],
  onLine: (line: string) => void = () => {},
  more: Record<string, string> = {}
): Promise<string> {
  const kept = Object.entries(process.env).filter(([name]) => !MISLEADING.test(name))
  const env = { ...Object.fromEntries(kept), PYTHONUNBUFFERED: '1', ...more }
  const child = spawn('/bin/sh', ['-c', 'umask 022; exec "$0" "$@"', file, ...args], {
    env,
    stdio: ['ignore', 'pipe', 'pipe']
  })
  const tail: string[] = []
  const follow = async (stream: Readable): Promise<void> => {
    for await (const line of createInterface({ input: stream })) {
      tail.push(line)
      if (tail.length > LAST_LINES) tail.shift()
      onLine(line)
    }
  }
  const [[status]] = await Promise.all([once(child, 'close'), follow(child.stdout), follow(child.stderr)])
  if (status === 0) return tail.at(-1) ?? ''
  throw new EnvironmentError(
    EnvironmentErrorCode.pipFailed,
    `${file} ${args.slice(0, 4).join(' ')} … exited with ${status}. Check network, disk space and pip's index settings. Its last lines:\n${tail.join('\n')}`
  )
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
