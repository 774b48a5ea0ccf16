/** One copy of Swarm's files for all allocations. Otherwise each compute node would spend seconds and quota on its own. */
import { randomUUID } from 'node:crypto'
import { readdir, readFile, rm, stat } from 'node:fs/promises'
import { join } from 'node:path'
import { isCopyOf, useCopy } from '../../../core/code/copies.ts'
import type { Source } from '../../../core/code/note.ts'
import { replaceFile } from '../../../core/disk/replace-file.ts'
import { versionLine } from '../../../core/installation.ts'
import { MINUTE_MS } from '../../../core/text/duration.ts'

const CURRENT = 'current'
/** A younger copy may be that of another command, which has not submitted yet. */
const KEEP_MS = 30 * MINUTE_MS

/** @param isInUse whether allocations may run from earlier copies */
export async function shareCode(source: Source, folder: string, isInUse: () => Promise<boolean>): Promise<void> {
  const home = join(folder, 'code')
  let copy = await sharedCode(folder).catch(() => undefined)
  if (copy === undefined || !isCopyOf(source, copy)) {
    // In a known folder, `useCopy` would replace the outdated copy, since it sees no users on other hosts.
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
