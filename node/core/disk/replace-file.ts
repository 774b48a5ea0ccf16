/**
 * Replaces small files as a whole. Readers find the old or the new one, also after a crash, and while several processes
 * write.
 */
import { randomUUID } from 'node:crypto'
import { renameSync, rmSync, writeFileSync } from 'node:fs'
import { open, rename, rm, writeFile } from 'node:fs/promises'
import { dirname } from 'node:path'

/** Only its owner can read the file, unless `mode` says otherwise. */
const OWN = 0o600

/**
 * The folder has to exist.
 * @param options.isDurable whether to wait for the disk, so that a power cut after it leaves the new file too
 */
export async function replaceFile(
  file: string,
  content: string | Uint8Array | Iterable<string>,
  { mode = OWN, isDurable = false } = {}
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

/**
 * Waits until the disk has the content of a file or the names in a folder, so that they are there after a power cut. Some file
 * systems cannot be asked for that. Other errors mean that the disk is failing.
 */
export async function syncToDisk(path: string): Promise<void> {
  await using handle = await open(path, 'r')
  await handle.sync().catch((error: NodeJS.ErrnoException) => {
    if (error.code !== 'EINVAL' && error.code !== 'ENOTSUP') throw error
  })
}

/** Like `replaceFile`, at once. */
export function replaceFileSync(file: string, content: string | Uint8Array, { mode = OWN } = {}): void {
  const fresh = `${file}.${randomUUID()}.new`
  try {
    writeFileSync(fresh, content, { mode })
    renameSync(fresh, file)
  } catch (error) {
    rmSync(fresh, { force: true })
    throw error
  }
}
