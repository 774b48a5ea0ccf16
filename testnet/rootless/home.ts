/** A home directory as it is after `swarm setup`. Copying one environment is faster than installing it for each test. */
import { mkdir, writeFile } from 'node:fs/promises'
import { basename, join } from 'node:path'
import { defaultDataDir } from '../../node/core/config/paths.ts'
import { ensureEnvironment } from '../../node/lease/environment/environment.ts'
import { installSshPackage, relocate } from '../../node/lease/environment/install.ts'
import { sshPackageFolder } from '../../node/lease/environment/ssh-package.ts'
import { output } from './command.ts'

const ENVIRONMENTS = '.local/share/swarm/environments'

/** @param seenAt the path of the home for the machine's own programs */
export function setUpHome(home: string, seenAt: string): Promise<void> {
  return copyEnvironments(join(home, ENVIRONMENTS), join(seenAt, ENVIRONMENTS))
}

export async function copyEnvironments(folder: string, seenAt: string): Promise<void> {
  // Root's own Python may be in a home that other users cannot enter.
  const dataDir = join(defaultDataDir(), 'environments', 'system-python')
  const template = await ensureEnvironment({ dataDir, python: '/usr/bin/python3' })
  await installSshPackage(template, () => {})
  await mkdir(folder, { recursive: true })
  await output(['cp', '-a', template.path, sshPackageFolder(template), folder])
  const copy = join(folder, basename(template.path))
  const path = join(seenAt, basename(template.path))
  await relocate(copy, template.path, path)
  await writeFile(join(copy, 'swarm-environment.json'), JSON.stringify(template).replaceAll(template.path, path))
}
