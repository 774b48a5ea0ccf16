/** Chooses the files of a backup. All are included unless they are named here, so that new state is never forgotten. */
import { lstat, readdir, readlink, stat } from 'node:fs/promises'
import { join } from 'node:path'
import { SectionName } from '../../core/store/database.ts'
import { readJson } from '../../core/text/json.ts'
import { nameOf, pathIn, shownName } from '../../files/archive/byte-names.ts'
import { targetProblem } from '../../files/archive/names.ts'
import { isOfNode, MARKER_FILE } from '../../core/store/node-files.ts'
import { isGone, type SelectedEntry } from '../../files/archive/select.ts'
import { PROGRAM_ROOM, SAVED_ROOM } from '../../files/storage/room.ts'
import type { StoreNote } from '../../files/storage/store-registry.ts'
import { isResultOwner } from '../../files/transfer/output-fetcher.ts'

const CACHES = /^(?:blob-cache|confined|image-layers|volumes|environments|uploads|upload-cache|peers(?:-[^.]+)?)$/
/** What describes the old machine or its processes, and would mislead a node on another one. */
const OF_MACHINE =
  /^(?:work|host|page|dev-sync|slurm|offered|store\.pid|node\.log.*|lost\+found|(?:setup|usage|forwarded-ports|failed-start)\.json)$/
export const EVENT_LOG: RegExp = /^events\.ndjson(?:\.\d+)?$/
/** The API's token, and what a join token has left. */
const TOKENS = /^(?:.*\.sock\.token|owner\.json)$/
const UNFINISHED = /\.(?:new|lock)$/

export interface Selection {
  dataDir: string
  peer: string
  /** Digests of the blobs of this node's own jobs. */
  ownBlobs: ReadonlySet<string>
  /** Absolute paths of more caches and logs. Their rotated files are left out too. */
  without: readonly string[]
  warnings: string[]
}

/** The digest, if this key of the store says that one of the node's own jobs has a blob. Hosted ones own as `JOB/ATTEMPT`. */
export function ownBlobOf(key: string): string | undefined {
  const prefix = `!${SectionName.blobs}!`
  if (!key.startsWith(prefix)) return undefined
  const [digest, owner = ''] = key.slice(prefix.length).split(' ')
  return isResultOwner(owner) || !owner.includes('/') ? digest : undefined
}

/** Folders come before their content, and state files, which lie near the top, before large results. */
export async function selectFiles(selection: Selection): Promise<SelectedEntry[]> {
  const entries: SelectedEntry[] = []
  const folders = ['']
  for (const folder of folders) {
    const names = await readdir(pathIn(selection.dataDir, folder), { encoding: 'buffer' }).catch(unlessGone)
    // Sorted, so a map's `journal` is read before the `outputs` that it points into.
    for (const name of (names ?? []).map(nameOf).sort()) {
      const path = join(folder, name)
      const entry = (await isIncluded(path, selection)) ? await entryAt(path, selection) : undefined
      if (entry !== undefined) entries.push(entry)
      if (entry?.type === 'folder') folders.push(path)
    }
  }
  return entries
}

async function isIncluded(path: string, { dataDir, peer, ownBlobs, without }: Selection): Promise<boolean> {
  const [top = '', name, deeper] = path.split('/')
  if (EVENT_LOG.test(path)) return true
  if ([path, path.replace(/\.\d+$/, '')].some((one) => without.includes(join(dataDir, one)))) return false
  if (name === undefined)
    return (
      top !== 'store' && top !== MARKER_FILE && ![CACHES, OF_MACHINE, TOKENS, UNFINISHED].some((one) => one.test(top))
    )
  if (deeper !== undefined) return true
  // Other people's results and checkpoints must not outlive their deletion in a backup.
  if (top === 'blobs') return ownBlobs.has(name)
  if (top !== PROGRAM_ROOM.kind && top !== SAVED_ROOM.kind) return true
  return (await readJson<StoreNote>(join(dataDir, path, 'note.json')))?.requester === peer
}

async function entryAt(path: string, { dataDir, warnings }: Selection): Promise<SelectedEntry | undefined> {
  const place = pathIn(dataDir, path)
  let info = await lstat(place).catch(unlessGone)
  // People link config.json to their dotfiles, and large folders to another disk.
  if (info?.isSymbolicLink() === true && isOfNode(path)) info = await stat(place)
  if (info?.isDirectory() === true) return { path, type: 'folder', sizeBytes: 0 }
  if (info?.isFile() === true) return { path, type: 'file', sizeBytes: info.size }
  if (info?.isSymbolicLink() !== true) return undefined
  const problem = targetProblem(path, await readlink(place))
  if (problem === undefined) return { path, type: 'link', sizeBytes: 0 }
  warnings.push(`the link ${shownName(path)} is not in the backup: ${problem}`)
  return undefined
}

/** A running node deletes files at any time. */
export function unlessGone(error: unknown): undefined {
  if (!isGone(error)) throw error
  return undefined
}
