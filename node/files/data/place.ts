/** Puts the files of a large included path into a lease's working directory, before its sandbox gets that. */
import { chmod, lstat, mkdir, readdir } from 'node:fs/promises'
import { join } from 'node:path'
import { createAdaptiveFileCall } from '../../core/disk/file-calls.ts'
import { linkOrCopy } from '../../core/disk/hard-link.ts'
import { COMPLETE_MARK } from './scan.ts'

/**
 * Hard links cost no disk space, and the cache stays intact: a sandbox writes to an overlay or a copy. Files from the
 * archive are kept, since they have their modes.
 * @param from the folder of the complete dataset
 * @param placeIn a directory below `workDir`, or ''
 */
export async function placeFiles(from: string, workDir: string, placeIn: string, signal: AbortSignal): Promise<void> {
  const fsCall = createAdaptiveFileCall()
  const place = async (source: string, target: string): Promise<void> => {
    const present = new Set(await readdir(target))
    if (source === from) present.add(COMPLETE_MARK)
    for (const entry of await readdir(source, { withFileTypes: true })) {
      signal.throwIfAborted()
      const { name } = entry
      if (entry.isDirectory()) await place(join(source, name), await folderIn(target, name))
      else if (!present.has(name)) await linkOrCopy(join(source, name), join(target, name), fsCall)
    }
  }
  let target = workDir
  for (const name of placeIn.split('/').filter(Boolean)) target = await folderIn(target, name)
  await place(from, target)
}

/** The requester chose the names and the archive's symlinks, so none is followed. */
async function folderIn(parent: string, name: string): Promise<string> {
  const path = join(parent, name)
  const info = await lstat(path).catch(() => undefined)
  if (name === '..' || info?.isDirectory() === false)
    throw new Error(`an included path cannot be placed: ${JSON.stringify(name)} is not a directory of the upload`)
  if (info === undefined) await mkdir(path).then(async () => await chmod(path, 0o755))
  return path
}
