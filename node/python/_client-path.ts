/** The Python client for tests and benchmarks: its source in this checkout, and the dependencies that it declares. */
import { hash } from 'node:crypto'
import { existsSync, readFileSync } from 'node:fs'
import { mkdir, mkdtemp, rename, rm } from 'node:fs/promises'
import { delimiter, join } from 'node:path'
import { execa } from 'execa'
import { parse } from 'smol-toml'

const ROOT = join(import.meta.dirname, '..', '..')
const CACHE = join(ROOT, 'node_modules', '.cache')
const INSTALL_MS = 180_000

/** Tests that start together share one installation. */
let installation: Promise<void> | undefined

/** The PYTHONPATH of a program that uses the client. The first call in a clone installs the dependencies. */
export async function clientPath(): Promise<string> {
  const { project } = parse(readFileSync(join(ROOT, 'pyproject.toml'), 'utf8'))
  const { dependencies } = project as { dependencies: string[] }
  const folder = join(CACHE, `python-client-${hash('sha256', dependencies.join('\n')).slice(0, 12)}`)
  if (!existsSync(folder)) await (installation ??= install(dependencies, folder))
  return [import.meta.dirname, folder].join(delimiter)
}

async function install(dependencies: string[], folder: string): Promise<void> {
  await mkdir(CACHE, { recursive: true })
  const making = await mkdtemp(`${folder}-`)
  try {
    // The system's Python may have no pip of its own.
    await execa('python3', ['-m', 'venv', join(making, 'venv')], { timeout: INSTALL_MS })
    const flags = [
      '--quiet',
      '--disable-pip-version-check',
      '--only-binary=:all:',
      '--target',
      join(making, 'packages')
    ]
    await execa(join(making, 'venv', 'bin', 'pip'), ['install', ...flags, ...dependencies], { timeout: INSTALL_MS })
    await rename(join(making, 'packages'), folder).catch((error: unknown) => {
      // Another test file has been faster.
      if (!existsSync(folder)) throw error
    })
  } finally {
    await rm(making, { recursive: true, force: true })
  }
}
