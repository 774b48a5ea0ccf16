/** One shared copy of Swarm's code for all allocations, so that compute nodes spend no time or quota on copying it. */
import { randomUUID } from 'node:crypto'
import { readdir, readFile, rm, stat } from 'node:fs/promises'
import { join } from 'node:path'
import { isCopyOf, useCopy } from '../../../core/code/copies.ts'
import type { Source } from '../../../core/code/manifest.ts'
import { replaceFile } from '../../../core/disk/replace-file.ts'
import { versionLine } from '../../../core/installation.ts'
import { MINUTE_MS } from '../../../core/text/duration.ts'

const CURRENT = 'current'
/** A newer copy may belong to a concurrent command that has not submitted its allocation yet. */
const KEEP_MS = 30 * MINUTE_MS

/** @param isInUse whether allocations may run from earlier copies */
export async function shareCode(source: Source, folder: string, isInUse: () => Promise<boolean>): Promise<void> {
  const home = join(folder, 'code')
  let copy = await sharedCode(folder).catch(() => undefined)
  if (copy === undefined || !isCopyOf(source, copy)) {
    // Use a new directory: `useCopy` cannot see processes on other hosts, and would replace a copy that is in use.
    copy = await useCopy(source, join(home, randomUUID().slice(0, 8)), versionLine)
    await replaceFile(join(home, CURRENT), copy)
  }
  if (await isInUse()) return
  for (const name of await readdir(home)) {
    const other = join(home, name)
    if (name === CURRENT || copy.startsWith(`${other}/`)) continue
    const { mtimeMs = Infinity } = (await stat(other).catch(() => undefined)) ?? {}
    if (Date.now() - mtimeMs > KEEP_MS) await rm(other, { recursive: true, force: true }).catch(() => {})
  }
}

export async function sharedCode(folder: string): Promise<string> {
  return await readFile(join(folder, 'code', CURRENT), 'utf8')
}
