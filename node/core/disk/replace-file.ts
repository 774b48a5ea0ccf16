/**
 * Replaces small files as a whole. Readers find the old or the new one, also after a crash or a power cut, and while several
 * processes write.
 */
import { randomUUID } from 'node:crypto'
import { renameSync, rmSync, writeFileSync } from 'node:fs'
import { rename, rm, writeFile } from 'node:fs/promises'
import { dirname } from 'node:path'
import { syncToDisk, syncToDiskSync } from './sync.ts'

export interface ReplaceOptions {
  /** Default: only its owner can read the file. */
  mode?: number
  /** False does not wait for the disk, so a power cut may leave the file empty. Only for files that can be made again. */
  isDurable?: boolean
}

const OWN = 0o600

/** The folder has to exist. */
export async function replaceFile(
  file: string,
  content: string | Uint8Array | Iterable<string>,
  { mode = OWN, isDurable = true }: ReplaceOptions = {}
): Promise<void> {
  const fresh = `${file}.${randomUUID()}.new`
  try {
    await writeFile(fresh, content, { mode, flush: isDurable })
    await rename(fresh, file)
  } catch (error) {
    await rm(fresh, { force: true })
    throw error
  }
  if (isDurable) await syncToDisk(dirname(file))
}

/** Like `replaceFile`, at once. */
export function replaceFileSync(
  file: string,
  content: string | Uint8Array,
  { mode = OWN, isDurable = true }: ReplaceOptions = {}
): void {
  const fresh = `${file}.${randomUUID()}.new`
  try {
    writeFileSync(fresh, content, { mode, flush: isDurable })
    renameSync(fresh, file)
  } catch (error) {
    rmSync(fresh, { force: true })
    throw error
  }
  if (isDurable) syncToDiskSync(dirname(file))
}
