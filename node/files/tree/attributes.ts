/** Gives a new file or directory the owner, group, mode, ACL and extended attributes of one that it stands in for. */
import { execFile } from 'node:child_process'
import fs from 'node:fs'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { forEachConcurrently } from '../../core/concurrently.ts'
import { pacer } from '../../core/disk/file-calls.ts'
import { ifSupported } from '../data/set-tree.ts'
import { nativePath, statOf } from './disk.ts'

const COPY_TIMEOUT_MS = 10 * 60_000
const SET_ID_BITS = 0o6000
/** On a disk, the links would take half as long as the rest of an apply. Each may fill a page of memory. */
const LINKS_FOLDER = '/dev/shm'
const MAX_PAIRS = 2000

/**
 * Node has no call for ACLs and extended attributes. One `cp` serves many files only if they keep their names, so each
 * pair gets two links of the same name. `cp` cannot take a directory without its content, but `tar` can.
 */
const COPY_SCRIPT = `cd files && find . -type l -exec cp -L --attributes-only --preserve=mode,xattr -t ../new {} +
cd ../folders && for name in $(ls); do
  tar -c --no-recursion --acls --xattrs -C "$name" . | tar -x -p --acls --xattrs -C "../new/$name"
done
cd .. && rm -r files folders new`

export interface Adoption {
  /** The new entry, which only its owner can use so far. */
  path: string
  /** The entry whose attributes it gets, if that still exists. */
  from: string
  mode: number
  /** For the case that it does not. */
  owner?: { uid: number; gid: number } | undefined
}

/** Call it before `setOwnerAndMode`. Only Linux has the programs, and what a file system refuses is left out. */
export async function copyExtendedAttributes(adoptions: readonly Adoption[]): Promise<void> {
  if (process.platform !== 'linux') return
  const batches = Map.groupBy(adoptions, (_, at) => Math.floor(at / MAX_PAIRS)).values()
  // One makes its links while the other's programs run.
  await forEachConcurrently(batches, 2, copyThroughLinks)
}

async function copyThroughLinks(adoptions: readonly Adoption[]): Promise<void> {
  await using scratch = await fs.promises.mkdtempDisposable(join(LINKS_FOLDER, 'swarm-attributes-'))
  for (const name of ['files', 'folders', 'new']) fs.mkdirSync(join(scratch.path, name))
  const pause = pacer()
  for (const [at, { path, from }] of adoptions.entries()) {
    await pause()
    const info = statOf(from)
    // `cp` copies the mode with the ACL, so the new content would be setuid for a moment.
    const isPlainFile = info?.isFile() === true && (info.mode & SET_ID_BITS) === 0
    if (!isPlainFile && info?.isDirectory() !== true) continue
    fs.symlinkSync(nativePath(from), `${scratch.path}/${isPlainFile ? 'files' : 'folders'}/${at}`)
    fs.symlinkSync(nativePath(path), `${scratch.path}/new/${at}`)
  }
  await promisify(execFile)('/bin/sh', ['-c', `exec 2> /dev/null\n${COPY_SCRIPT}\ntrue`], {
    cwd: scratch.path,
    env: { PATH: process.env['PATH'] },
    timeout: COPY_TIMEOUT_MS
  })
}

/** Returns false if this user may not give the entry that owner or group. */
export function setOwnerAndMode({ path, from, mode, owner }: Adoption): boolean {
  const old = statOf(from) ?? owner
  let isOwned = true
  try {
    // Even with the same owner, this drops file capabilities, as a write does.
    fs.lchownSync(nativePath(path), old?.uid ?? -1, old?.gid ?? -1)
  } catch {
    // The group alone may be one of hers.
    ifSupported(() => fs.lchownSync(nativePath(path), -1, old?.gid ?? -1))
    const info = statOf(path)
    isOwned = old === undefined || (info?.uid === old.uid && info.gid === old.gid)
  }
  ifSupported(() => fs.chmodSync(nativePath(path), mode))
  return isOwned
}
