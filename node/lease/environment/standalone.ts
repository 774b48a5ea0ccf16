/** Installs a Python from conda-forge beside the managed environments, for machines that lack that version. */
import { existsSync } from 'node:fs'
import { mkdir, rm, symlink, writeFile } from 'node:fs/promises'
import { machine } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { withFileLock } from '../../core/disk/file-lock.ts'
import { command, lastLineOf, type InstallControls } from './command.ts'
import { EnvironmentError, EnvironmentErrorCode } from './errors.ts'
import { LOCKED_INSTALL_ARGS, PIP_INSTALL } from './install.ts'
import { pipSettings } from './packages/pip-settings.ts'
import { findPython, probePython, type PythonInfo } from './python.ts'
import { moveIntoPlace } from '../../core/disk/sync.ts'

/** The `condaMirror` setting value that disables Python downloads. */
export const NO_MIRROR = 'none'

/**
 * The library behind the conda tools pixi and rattler-build. One wheel per architecture supports Python 3.10 and later.
 */
export const RATTLER = `py-rattler==0.30.0 --hash=sha256:01f325df4a174af9f7ebdc286f2c8dcda71f9719d2c3a96c8d6768aa76714a6d --hash=sha256:30b3a85d4b722cf4337834ccc6d614484de10ae95cb84e00582531f09147ed0a`
export const MIN_RATTLER_PYTHON_MINOR = 10

const INSTALL_SCRIPT = fileURLToPath(new URL('conda_install.py', import.meta.url))

/** The download is about 80 MB, including rattler. */
const INSTALL_TIMEOUT_MS = 30 * 60_000

/** The system CA bundle paths of Linux distributions. Sandboxes see these files too. */
const CA_BUNDLES = ['/etc/ssl/certs/ca-certificates.crt', '/etc/pki/tls/certs/ca-bundle.crt']

export interface StandaloneOptions extends InstallControls {
  /** The folder of the managed environments. */
  root: string
  /** The URL of a mirror of conda-forge, or `NO_MIRROR`. */
  condaMirror?: string | undefined
}

/**
 * Finds or installs the standalone Python of a minor version such as `3.11`.
 * @throws EnvironmentError noStandalone
 */
export async function standalonePython(minor: string, options: StandaloneOptions): Promise<PythonInfo> {
  const { root, condaMirror, onProgress, signal } = options
  const name = `python-${minor}-${machine()}`
  const find = (): Promise<PythonInfo | undefined> => probePython(join(root, name, 'bin', `python${minor}`))
  const timeout = AbortSignal.timeout(INSTALL_TIMEOUT_MS)
  const findOrInstall = async (): Promise<PythonInfo> => {
    const existing = await find()
    if (existing !== undefined) return existing
    if (condaMirror === NO_MIRROR) throw new Error(`the setting condaMirror is ${NO_MIRROR}`)
    await download(minor, name, { ...options, signal: AbortSignal.any([timeout, ...(signal ? [signal] : [])]) })
    const installed = await find()
    if (installed === undefined) throw new Error('it does not start on this machine')
    return installed
  }
  try {
    const onWait = (pid: number): void => onProgress(`waiting for another process (${pid}) that installs this Python`)
    return await withFileLock(join(root, `${name}.lock`), findOrInstall, onWait, signal)
  } catch (error) {
    signal?.throwIfAborted()
    const source = condaMirror === undefined || condaMirror === NO_MIRROR ? 'conda-forge' : condaMirror
    const why = timeout.aborted ? `it took more than ${INSTALL_TIMEOUT_MS / 60_000} minutes` : lastLineOf(error)
    throw new EnvironmentError(
      EnvironmentErrorCode.noStandalone,
      `Python ${minor} could not be installed from ${source}: ${why}`,
      { cause: error }
    )
  }
}

async function download(minor: string, name: string, options: StandaloneOptions): Promise<void> {
  const { root, condaMirror = 'conda-forge', onProgress, signal } = options
  // If this process is killed, the next environment build removes the directory.
  const scratch = join(root, `.building-${process.pid}-${name}`)
  const folder = join(scratch, 'python')
  const target = join(root, name)
  try {
    await rm(scratch, { recursive: true, force: true })
    await mkdir(scratch, { recursive: true })
    onProgress(`installing rattler, which downloads Python ${minor}`)
    const python = await installRattler(scratch, signal)
    // The owner may have configured a proxy only for pip.
    const proxy = (await pipSettings({ python }, process.env)).env['PIP_PROXY']
    const env: Record<string, string> = proxy === undefined ? {} : { HTTP_PROXY: proxy, HTTPS_PROXY: proxy }
    onProgress(`looking up Python ${minor} in ${condaMirror}`)
    // From 3.13 the channel also has builds without the GIL, for which Ray has no wheels.
    const specs = [
      `python ${minor}.* ${Number(minor.split('.')[1]) < 13 ? '*_cpython' : `*_cp${minor.replace('.', '')}`}`
    ]
    const onLine = (line: string): void => {
      if (line.startsWith('downloading ')) onProgress(line)
    }
    const args = ['-I', '-u', INSTALL_SCRIPT, condaMirror, folder, target, join(scratch, 'cache'), ...specs]
    await command(python, args, { onLine, env, signal })
    await trustSystemCertificates(folder)
    await rm(target, { recursive: true, force: true })
    await moveIntoPlace(folder, target)
  } finally {
    await rm(scratch, { recursive: true, force: true })
  }
}

/**
 * Returns the conda-forge URL as rattler resolves it, which is also where Python is downloaded from.
 * @param scratch a temporary directory, which this function creates and removes
 */
export async function condaForgeUrl(scratch: string, signal: AbortSignal): Promise<string> {
  await mkdir(scratch, { mode: 0o700 })
  try {
    const code = 'import rattler; print(rattler.Channel("conda-forge").base_url.rstrip("/"))'
    return (await command(await installRattler(scratch, signal), ['-I', '-c', code], { signal })).trim()
  } finally {
    await rm(scratch, { recursive: true, force: true })
  }
}

/** Returns a Python that has rattler. */
async function installRattler(scratch: string, signal: AbortSignal | undefined): Promise<string> {
  const { executable } = await findPython(undefined, MIN_RATTLER_PYTHON_MINOR)
  const venv = join(scratch, 'rattler')
  const requirementsFile = join(scratch, 'rattler.txt')
  const python = join(venv, 'bin', 'python')
  await writeFile(requirementsFile, RATTLER)
  await command(executable, ['-I', '-m', 'venv', venv], { signal })
  await command(python, [...PIP_INSTALL, '--no-compile', ...LOCKED_INSTALL_ARGS, requirementsFile], { signal }).catch(
    (cause: unknown) => {
      throw new Error(`pip could not install its tool py-rattler: ${lastLineOf(cause)}`, { cause })
    }
  )
  return python
}

/**
 * Uses the system CA bundle. conda's own is never updated, and lacks certificates that the owner added to the system.
 */
async function trustSystemCertificates(folder: string): Promise<void> {
  const bundle = CA_BUNDLES.find((path) => existsSync(path))
  if (bundle === undefined) return
  const condaBundle = join(folder, 'ssl', 'cert.pem')
  await mkdir(join(folder, 'ssl'), { recursive: true, mode: 0o755 })
  await rm(condaBundle, { force: true })
  await symlink(bundle, condaBundle)
}
