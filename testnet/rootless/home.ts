/**
 * Prepares a home directory as `swarm setup` would. Copying one environment is faster than installing it for each test.
 */
import { mkdir, writeFile } from 'node:fs/promises'
import { basename, join } from 'node:path'
import { defaultDataDir } from '../../node/core/config/paths.ts'
import { ensureEnvironment } from '../../node/lease/environment/environment.ts'
import { installSshPackage, relocate } from '../../node/lease/environment/install.ts'
import { sshPackageFolder } from '../../node/lease/environment/ssh-package.ts'
import { output } from './command.ts'

const ENVIRONMENTS = '.local/share/swarm/environments'

/** @param pathInMachine the home directory's path as seen from inside the test machine */
export function setUpHome(home: string, pathInMachine: string): Promise<void> {
  return copyEnvironments(join(home, ENVIRONMENTS), join(pathInMachine, ENVIRONMENTS))
}

export async function copyEnvironments(folder: string, pathInMachine: string): Promise<void> {
  // Use the system Python, since root's default one may be in a home directory that other users cannot access.
  const dataDir = join(defaultDataDir(), 'environments', 'system-python')
  const template = await ensureEnvironment({ dataDir, python: '/usr/bin/python3' })
  await installSshPackage(template, () => {})
  await mkdir(folder, { recursive: true })
  await output(['cp', '-a', template.path, sshPackageFolder(template), folder])
  const copy = join(folder, basename(template.path))
  const path = join(pathInMachine, basename(template.path))
  await relocate(copy, template.path, path)
  await writeFile(join(copy, 'swarm-environment.json'), JSON.stringify(template).replaceAll(template.path, path))
}
