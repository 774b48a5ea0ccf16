/** One copy of Swarm's files for all allocations. Otherwise each compute node would spend seconds and quota on its own. */
import { readdir, readFile, rm } from 'node:fs/promises'
import { join } from 'node:path'
import { useCopy } from '../../../core/code/copies.ts'
import { replaceFile } from '../../../core/disk/replace-file.ts'
import { INSTALLED_IN, IS_PACKAGE, versionLine } from '../../../core/installation.ts'

const CURRENT = 'current'

/** @param isInUse whether allocations may run from earlier copies */
export async function shareCode(folder: string, isInUse: boolean): Promise<void> {
  const home = join(folder, 'code')
  const version = versionLine()
  // `useCopy` replaces an outdated copy that no process on this host uses.
  const name = version.replaceAll(/\W+/g, '-')
  const copy = await useCopy({ root: INSTALLED_IN, isPackage: IS_PACKAGE }, join(home, name), () => version)
  await replaceFile(join(home, CURRENT), copy)
  for (const other of isInUse ? [] : await readdir(home))
    if (other !== name && !other.startsWith(CURRENT)) await rm(join(home, other), { recursive: true, force: true })
}

export async function sharedCode(folder: string): Promise<string> {
  return await readFile(join(folder, 'code', CURRENT), 'utf8')
}
