/** Python packages for tests, installed once for each clone. */
import { hash } from 'node:crypto'
import { existsSync } from 'node:fs'
import { mkdir, mkdtemp, rename, rm } from 'node:fs/promises'
import { join } from 'node:path'
import { execa } from 'execa'

const CACHE = join(import.meta.dirname, '../../node_modules/.cache')
/** Other tests keep the machine busy meanwhile. */
const INSTALL_MS = 480_000

/** A folder for the PYTHONPATH of `python3` that has these requirements. Several processes can call it at once. */
export async function cachedPackages(requirements: string[]): Promise<string> {
  const { stdout: python } = await execa('python3', ['--version'])
  const folder = join(CACHE, `python-${hash('sha256', [python, ...requirements].join('\n')).slice(0, 12)}`)
  if (!existsSync(folder)) await install(requirements, folder)
  return folder
}

async function install(requirements: string[], folder: string): Promise<void> {
  await mkdir(CACHE, { recursive: true })
  const making = await mkdtemp(`${folder}-`)
  const [venv, packages] = [join(making, 'venv'), join(making, 'packages')]
  try {
    // The system's Python may have no pip of its own.
    await execa('python3', ['-m', 'venv', venv], { timeout: INSTALL_MS })
    const flags = [
      '--quiet',
      '--disable-pip-version-check',
      '--no-compile',
      '--only-binary=:all:',
      '--target',
      packages
    ]
    await execa(join(venv, 'bin', 'pip'), ['install', ...flags, ...requirements], { timeout: INSTALL_MS })
    await rename(packages, folder).catch((error: unknown) => {
      // Another test file has been faster.
      if (!existsSync(folder)) throw error
    })
  } finally {
    await rm(making, { recursive: true, force: true })
  }
}
