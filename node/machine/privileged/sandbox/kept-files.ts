/**
 * What a sweep leaves of a sandbox with `keepsFiles`: the folders that its job wrote. A new sandbox with the same name
 * gets them, so that they are read only inside a sandbox. Their parent is the node's, so the job cannot replace them.
 */
import { existsSync, writeFileSync } from 'node:fs'
import { rename } from 'node:fs/promises'
import { join } from 'node:path'
import { namesIn } from '../host/read.ts'
import { deleteFolder } from '../host/remove-folder.ts'

const MARK = 'keeps-files'

export function markAsKept(folder: string): void {
  writeFileSync(join(folder, MARK), '')
}

export function isMarkedAsKept(folder: string): boolean {
  return existsSync(join(folder, MARK))
}

/** Removes everything else from a folder, since a new sandbox makes it again. None of the job's processes may be left. */
export async function keepOnly(folder: string, kept: readonly string[]): Promise<void> {
  for (const name of namesIn(folder)) if (name !== MARK && !kept.includes(name)) await deleteFolder(join(folder, name))
}

/** For a sandbox with mounts. It keeps `/ray`, the copy or the upper layer of `/work`, and the image's upper layer. */
export async function keepWrittenFolders(folder: string): Promise<void> {
  // If `/work` lay over folders of an image, it had another upper layer.
  if (existsSync(join(folder, 'over-changes'))) {
    await deleteFolder(join(folder, 'changes'))
    await rename(join(folder, 'over-changes'), join(folder, 'changes'))
  }
  await keepOnly(folder, ['ray', 'work', 'changes', 'root'])
}
