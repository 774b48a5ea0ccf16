/**
 * Replaces small files atomically. Readers see either the old or the new content, even after a crash or a power loss,
 * or with concurrent writers.
 */
import { randomUUID } from 'node:crypto'
import { renameSync, rmSync, writeFileSync } from 'node:fs'
import { rename, rm, writeFile } from 'node:fs/promises'
import { dirname } from 'node:path'
import { syncToDisk, syncToDiskSync } from './sync.ts'

export interface ReplaceOptions {
  /** Default: only its owner can read the file. */
  mode?: number
  /** If false, skips fsync, so a power loss may leave the file empty. Use it only for files that can be regenerated. */
  isDurable?: boolean
}

const OWNER_ONLY_MODE = 0o600

/** The folder has to exist. */
export async function replaceFile(
  file: string,
  content: string | Uint8Array | Iterable<string>,
  { mode = OWNER_ONLY_MODE, isDurable = true }: ReplaceOptions = {}
): Promise<void> {
  const tempFile = `${file}.${randomUUID()}.new`
  try {
    await writeFile(tempFile, content, { mode, flush: isDurable })
    await rename(tempFile, file)
  } catch (error) {
    await rm(tempFile, { force: true })
    throw error
  }
  if (isDurable) await syncToDisk(dirname(file))
}

/** The synchronous version of `replaceFile`. */
export function replaceFileSync(
  file: string,
  content: string | Uint8Array,
  { mode = OWNER_ONLY_MODE, isDurable = true }: ReplaceOptions = {}
): void {
  const tempFile = `${file}.${randomUUID()}.new`
  try {
    writeFileSync(tempFile, content, { mode, flush: isDurable })
    renameSync(tempFile, file)
  } catch (error) {
    rmSync(tempFile, { force: true })
    throw error
  }
  if (isDurable) syncToDiskSync(dirname(file))
}
