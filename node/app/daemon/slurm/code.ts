/** One shared copy of Swarm's code for all allocations, so that compute nodes spend no time or quota on copying it. */
import { randomUUID } from 'node:crypto'
import { readdir, readFile, rm, stat } from 'node:fs/promises'
import { join } from 'node:path'
import { isCopyOf, useCopy } from '../../../core/code/copies.ts'
import type { Source } from '../../../core/code/manifest.ts'
import { replaceFile } from '../../../core/disk/replace-file.ts'
import { syncTree } from '../../../core/disk/sync.ts'
import { versionLine } from '../../../core/installation.ts'
import { MINUTE_MS } from '../../../core/text/duration.ts'

const CURRENT_COPY_FILE = 'current'
/**
 * Younger copies are not deleted, since they may belong to a concurrent command that has not submitted its allocation
 * yet.
 */
const MIN_COPY_AGE_MS = 30 * MINUTE_MS

/**
 * Makes sure that the shared copy is up to date, and deletes unused ones.
 * @param isInUse whether allocations may still be running from earlier copies
 */
export async function shareCode(source: Source, folder: string, isInUse: () => Promise<boolean>): Promise<void> {
  const codeDir = join(folder, 'code')
  let copy = await sharedCodeDir(folder).catch(() => undefined)
  if (copy === undefined || !isCopyOf(source, copy)) {
    // Use a new directory: `useCopy` cannot see processes on other hosts, and would replace a copy that is in use.
    const copiesDir = join(codeDir, randomUUID().slice(0, 8))
    copy = await useCopy(source, copiesDir, versionLine)
    // Compute nodes neither check nor rebuild this copy.
    await syncTree(copiesDir)
    await replaceFile(join(codeDir, CURRENT_COPY_FILE), copy)
  }
  if (await isInUse()) return
  for (const name of await readdir(codeDir)) {
    const candidateDir = join(codeDir, name)
    if (name === CURRENT_COPY_FILE || copy.startsWith(`${candidateDir}/`)) continue
    const { mtimeMs = Infinity } = (await stat(candidateDir).catch(() => undefined)) ?? {}
    if (Date.now() - mtimeMs > MIN_COPY_AGE_MS) await rm(candidateDir, { recursive: true, force: true }).catch(() => {})
  }
}

export async function sharedCodeDir(folder: string): Promise<string> {
  return await readFile(join(folder, 'code', CURRENT_COPY_FILE), 'utf8')
}
