/** Installs development tools from PyPI on first use, and again when their requirements file changes. */
import { createHash } from 'node:crypto'
import { existsSync, readFileSync } from 'node:fs'
import { rename, rm } from 'node:fs/promises'
import { basename, join } from 'node:path'
import { execa } from 'execa'
import { findPython } from '../node/lease/environment/python.ts'
import { ROOT } from './root.ts'

/** The virtual environment for a requirements file. It exists once `pythonWith` has installed it. */
export function environmentFor(requirements: string): string {
  const digest = createHash('sha256').update(readFileSync(requirements)).digest('hex').slice(0, 12)
  return join(ROOT, 'node_modules', '.cache', `${basename(requirements, '.txt')}-${digest}`)
}

/** Returns the path of a Python that has the packages of this requirements file. */
export async function pythonWith(requirements: string): Promise<string> {
  const folder = environmentFor(requirements)
  if (!existsSync(folder)) {
    const { executable } = await findPython()
    const stagingDir = `${folder}.new`
    await rm(stagingDir, { recursive: true, force: true })
    await execa(executable, ['-m', 'venv', stagingDir])
    const pip = ['-m', 'pip', 'install', '--disable-pip-version-check']
    await execa(join(stagingDir, 'bin', 'python'), [...pip, '--quiet', '--only-binary', ':all:', '-r', requirements])
    await rename(stagingDir, folder)
  }
  return join(folder, 'bin', 'python')
}
