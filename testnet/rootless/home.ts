/**
 * Prepares a home directory as `swarm setup` would. Copying one environment is faster than installing it for each test.
 */
import { statSync } from 'node:fs'
import { mkdir, rm, writeFile } from 'node:fs/promises'
import { basename, join } from 'node:path'
import { defaultDataDir } from '../../node/core/config/paths.ts'
import { ensureEnvironment } from '../../node/lease/environment/environment.ts'
import { installSshPackage, relocate } from '../../node/lease/environment/install.ts'
import type { PythonEnvironment } from '../../node/lease/environment/python.ts'
import { sshPackageFolder } from '../../node/lease/environment/ssh-package.ts'
import { output } from './command.ts'

const ENVIRONMENTS = '.local/share/swarm/environments'
const STAMP_FILE = 'swarm-environment.json'

/** @param pathInMachine the home directory's path as seen from inside the test machine */
export function setUpHome(home: string, pathInMachine: string): Promise<void> {
  return copyEnvironments(join(home, ENVIRONMENTS), join(pathInMachine, ENVIRONMENTS))
}

export async function copyEnvironments(folder: string, pathInMachine: string): Promise<void> {
  const template = await ensureTemplate()
  await mkdir(folder, { recursive: true })
  await output(['cp', '-a', template.path, sshPackageFolder(template), folder])
  await relocateCopy(template, folder, pathInMachine)
}

/**
 * Like `copyEnvironments`, but saves writing 500 MB. The packages are hard links to the template's, so the folder must
 * stay root's, and nothing may edit them.
 */
export async function linkEnvironments(folder: string): Promise<void> {
  const template = await ensureTemplate()
  await mkdir(folder, { recursive: true })
  if (statSync(folder).dev !== statSync(template.path).dev) return await copyEnvironments(folder, folder)
  await output(['cp', '-a', '--link', template.path, sshPackageFolder(template), folder])
  const copy = join(folder, basename(template.path))
  // Relocation edits these in place.
  for (const name of ['bin', 'pyvenv.cfg', STAMP_FILE]) {
    await rm(join(copy, name), { recursive: true })
    await output(['cp', '-a', join(template.path, name), copy])
  }
  await relocateCopy(template, folder, folder)
}

async function ensureTemplate(): Promise<PythonEnvironment> {
  // Use the system Python, since root's default one may be in a home directory that other users cannot access.
  const dataDir = join(defaultDataDir(), 'environments', 'system-python')
  const template = await ensureEnvironment({ dataDir, python: '/usr/bin/python3' })
  await installSshPackage(template, () => {})
  return template
}

async function relocateCopy(template: PythonEnvironment, folder: string, pathInMachine: string): Promise<void> {
  const copy = join(folder, basename(template.path))
  const path = join(pathInMachine, basename(template.path))
  await relocate(copy, template.path, path)
  await writeFile(join(copy, STAMP_FILE), JSON.stringify(template).replaceAll(template.path, path))
}
