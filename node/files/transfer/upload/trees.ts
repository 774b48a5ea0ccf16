/**
 * Unpacked working directories of earlier jobs. A job takes one over, so that only its changes are unpacked, and gives it
 * back at its end. They are not synced to the disk, so only the process that made them trusts them.
 */
import { createHash, randomUUID } from 'node:crypto'
import { lstatSync, readdirSync, renameSync } from 'node:fs'
import { link, mkdir, rename, rm, rmdir, stat } from 'node:fs/promises'
import { join } from 'node:path'
import type { Blob, Digest, PeerId } from '../../../../protocol/messages/messages.ts'
import { pacer } from '../../../core/disk/file-calls.ts'
import { deleteFolder, removeFolder } from '../../../machine/privileged/host/remove-folder.ts'
import { nameOf, pathIn } from '../../archive/byte-names.ts'
import { ArchiveError, ArchiveErrorCode } from '../../archive/errors.ts'
import { groupListOf, lengthOf, type ListedGroup } from '../../archive/patch/group-list.ts'
import { type GroupedArchive, readGroups } from '../../archive/groups.ts'
import { ARCHIVE_LIMITS, limitsFor } from '../../archive/limits.ts'
import { stampOf } from '../../archive/pack-cache.ts'
import { moveEntries, unpackArchive } from '../../archive/unpack.ts'
import { updateTree } from '../../archive/update-tree.ts'
import type { Channel } from './difference.ts'
import { receiveGroupList, receiveGroups } from './patch.ts'

/** Each costs memory for its groups. */
const MAX_TREES = 8
/** Shares of the archive, for one patch and for all of a tree. A difference takes more CPU time, but can be much smaller. */
const MAX_PATCH_SHARE = 1 / 32
const MAX_PATCHES_SHARE = 1 / 8
/** A patched tree expires with its archive, which has the files of an earlier job. So that has to be renewed in time. */
const PATCHABLE_MS = 86_400_000

export interface Filling {
  requester: PeerId
  /** The empty directory to fill. */
  workDir: string
  /** A directory on the same disk, which the caller deletes after `giveBack`. */
  scratch: string
  signal: AbortSignal
  /** Called if a cached tree cannot be used. The whole archive is then unpacked. */
  onMiss: (error: Error) => undefined
}

export interface Unpacking extends Filling {
  /** The verified archive. */
  file: string
}

export interface Patching extends Filling {
  /** These two are from the requester's Award. */
  archive: Blob
  groupList: Digest
  /** Runs `receive` with the requester. Undefined if that has no patch. */
  exchange: <T>(receive: (channel: Channel) => Promise<T>) => Promise<T | undefined>
}

export interface Tree extends Survey, Stored {
  requester: PeerId
  /** Has `archive` and `patch`, and `files` while no job uses them. */
  folder: string
}

/** Where the groups of a tree are. */
interface Stored {
  groups: GroupedArchive['groups']
  archiveBytes: number
  patchBytes: number
  /** When the job that brought the archive ended. Absent while it runs. */
  usedAt?: number
}

type IdleTree = Tree & { usedAt: number }

export class TreeCache {
  readonly #dir: string
  /** The newest first. */
  #idle: IdleTree[] = []
  readonly #trash: string
  /** Jobs whose tree may be cached when they end. */
  readonly #lent = new Set<Filling>()

  constructor(dir: string, trash: string) {
    this.#dir = dir
    this.#trash = trash
  }

  /** @throws ArchiveError */
  async unpack(job: Unpacking): Promise<Tree> {
    return await this.#lend(job, async () => await this.#unpack(job))
  }

  /** Brings a tree up to date without the whole archive. Undefined if none can be; `workDir` is then still empty. */
  async patch(job: Patching, nowAt: number): Promise<Tree | undefined> {
    const { requester, archive, workDir, scratch, onMiss } = job
    const isCandidate = (tree: IdleTree): boolean => tree.requester === requester && tree.usedAt > nowAt - PATCHABLE_MS
    if (!this.#idle.some(isCandidate)) return undefined
    return await this.#lend(job, async () => {
      const folder = join(scratch, 'tree')
      const stored = await this.#patch(job, isCandidate, folder).catch(onMiss)
      if (stored === undefined) {
        await deleteFolder(folder)
        return undefined
      }
      const found = await fill(workDir, join(folder, 'files'), archive.sizeBytes)
      return { ...found, ...stored, requester, folder }
    })
  }

  async #lend<T extends Tree | undefined>(job: Filling, work: () => Promise<T>): Promise<T> {
    this.#lent.add(job)
    let tree: T | undefined
    try {
      tree = await work()
      return tree
    } finally {
      if (tree === undefined) this.#lent.delete(job)
    }
  }

  async #unpack(job: Unpacking): Promise<Tree> {
    const { requester, file, workDir, scratch, signal, onMiss } = job
    const { size } = await stat(file)
    const limits = { ...limitsFor(size), signal }
    const after = await readGroups(file)
    const unpacked = join(scratch, 'unpacked')
    const folder = join(scratch, 'tree')
    const isUpdated = await this.#update(after, job, limits, unpacked).catch(onMiss)
    if (!isUpdated) await rm(unpacked, { recursive: true, force: true })
    const whole = isUpdated ? undefined : await unpackArchive(file, unpacked, limits)
    const found = await fill(workDir, unpacked, size)
    // If two groups have the same directory, an update could not tell when to remove it.
    if (whole !== undefined && whole.entries.length !== found.entries) this.#lent.delete(job)
    await mkdir(folder)
    await link(file, join(folder, 'archive')).catch(() => this.#lent.delete(job))
    return { ...found, requester, groups: after.groups, archiveBytes: size, patchBytes: 0, folder }
  }

  /** Moves a tree to `folder`, and updates its files there. */
  async #patch(job: Patching, isCandidate: (tree: IdleTree) => boolean, folder: string): Promise<Stored | undefined> {
    const { archive, signal } = job
    const received = await job.exchange(async (channel) => {
      const listed = await receiveGroupList(channel, job, this.#idle.filter(isCandidate).map(listOf))
      const base = this.#idle.find((tree) => isCandidate(tree) && isPatchable(tree, listed, archive))
      if (base !== undefined) this.#take(base, folder)
      await receiveGroups(channel, listed, ({ digest }) => base?.groups.has(digest) === false, join(folder, 'patch'))
      return base && { base, stored: patched(base, listed) }
    })
    if (received === undefined) return undefined
    const { base, stored } = received
    const files = join(folder, 'files')
    const scratch = join(folder, 'update')
    await checkUnchanged(files, base)
    await mkdir(scratch)
    const before = archiveIn(folder, base)
    const after = archiveIn(folder, stored)
    await updateTree(files, { ...limitsFor(archive.sizeBytes), signal, before, after, scratch })
    await rm(scratch, { recursive: true })
    return stored
  }

  /** Synchronous, so that a sweep never sees a tree that belongs to nobody. */
  #take(base: IdleTree, folder: string): void {
    this.#idle = this.#idle.filter((tree) => tree !== base)
    renameSync(base.folder, folder)
  }

  /** Makes `dest` with the archive's files. False if no tree has most of them. */
  async #update(
    after: GroupedArchive,
    { requester, scratch }: Unpacking,
    limits: ReturnType<typeof limitsFor>,
    dest: string
  ): Promise<boolean> {
    const isSimilar = ({ groups }: Tree): boolean =>
      [...groups.keys()].filter((digest) => after.groups.has(digest)).length > groups.size / 2
    const base = this.#idle.find((tree) => tree.requester === requester && isSimilar(tree))
    if (base === undefined) return false
    const taken = join(scratch, 'base')
    const files = join(scratch, 'base', 'files')
    this.#take(base, taken)
    try {
      await checkUnchanged(files, base)
      await updateTree(files, { ...limits, before: archiveIn(taken, base), after, scratch: taken })
      await rename(files, dest)
      return true
    } finally {
      // It has files of an earlier job, which a deletion request would not find here.
      await deleteFolder(taken)
    }
  }

  /** Call it when no process of the job is left. */
  async giveBack(job: Filling, tree: Tree, nowAt: number): Promise<void> {
    if (!this.#lent.delete(job)) return
    const folder = join(this.#dir, `tree-${randomUUID()}`)
    await mkdir(this.#dir, { recursive: true, mode: 0o700 })
    await rename(job.workDir, join(tree.folder, 'files'))
    await rename(tree.folder, folder)
    this.#idle.unshift({ ...tree, folder, usedAt: tree.usedAt ?? nowAt })
  }

  get folders(): string[] {
    return this.#idle.map(({ folder }) => folder)
  }

  get diskBytes(): number {
    return this.#idle.reduce((sum, tree) => sum + diskBytesOf(tree), 0)
  }

  async forget(requester: PeerId): Promise<void> {
    const running = [...this.#lent].filter((job) => job.requester === requester)
    for (const job of running) this.#lent.delete(job)
    await this.#keepOnly((tree) => tree.requester !== requester)
    // Those of a patched tree have files of earlier jobs.
    for (const { scratch } of running)
      for (const name of ['archive', 'patch']) await rm(join(scratch, 'tree', name), { force: true })
  }

  async evict(maxBytes: number, oldestAt: number): Promise<void> {
    let room = maxBytes
    await this.#keepOnly((tree, index) => {
      const fits = index < MAX_TREES && tree.usedAt > oldestAt && diskBytesOf(tree) <= room
      if (fits) room -= diskBytesOf(tree)
      return fits
    })
  }

  async #keepOnly(isKept: (tree: IdleTree, index: number) => boolean): Promise<void> {
    const before = this.#idle
    this.#idle = before.filter(isKept)
    for (const { folder } of before.filter((tree) => !this.#idle.includes(tree)))
      await removeFolder(folder, this.#trash)
  }
}

function diskBytesOf({ diskBytes, archiveBytes, patchBytes }: Tree): number {
  return diskBytes + archiveBytes + patchBytes
}

function archiveIn(folder: string, { groups, patchBytes }: Stored): GroupedArchive {
  return { file: join(folder, 'archive'), ...(patchBytes > 0 && { patchFile: join(folder, 'patch') }), groups }
}

function listOf({ groups }: Stored): Buffer {
  return groupListOf([...groups].map(([digest, { length }]) => ({ digest, length })))
}

function isPatchable({ groups, patchBytes }: Stored, listed: readonly ListedGroup[], { sizeBytes }: Blob): boolean {
  const missingBytes = lengthOf(listed.filter(({ digest }) => !groups.has(digest)))
  return missingBytes <= sizeBytes * MAX_PATCH_SHARE && patchBytes + missingBytes <= sizeBytes * MAX_PATCHES_SHARE
}

/** The places of the listed groups, once those that the tree lacks are appended to its patch. */
function patched(base: IdleTree, listed: readonly ListedGroup[]): Stored {
  const groups: Stored['groups'] = new Map()
  let { patchBytes } = base
  for (const { digest, length } of listed) {
    groups.set(digest, base.groups.get(digest) ?? { at: patchBytes, length, isInPatch: true })
    if (!base.groups.has(digest)) patchBytes += length
  }
  return { groups, patchBytes, archiveBytes: base.archiveBytes, usedAt: base.usedAt }
}

async function checkUnchanged(files: string, { stamp }: Survey): Promise<void> {
  if ((await survey(files)).stamp !== stamp) throw new Error('the cached directory was changed')
}

/** Moves the files of an archive of this size into `workDir`. @throws ArchiveError tooLarge */
async function fill(workDir: string, files: string, sizeBytes: number): Promise<Survey> {
  await moveEntries(files, workDir)
  await rmdir(files)
  const found = await survey(workDir)
  // An update has checked only what it added.
  if (found.entries > ARCHIVE_LIMITS.maxEntries || found.fileBytes > limitsFor(sizeBytes).maxUnpackedBytes)
    throw new ArchiveError(ArchiveErrorCode.tooLarge, 'the archive has too many or too large files')
  return found
}

interface Survey {
  /** Differs after any change below the directory, since no program can restore a ctime. */
  stamp: string
  entries: number
  fileBytes: number
  diskBytes: number
}

async function survey(dir: string): Promise<Survey> {
  const hash = createHash('sha256')
  const pause = pacer()
  const folders = ['']
  const totals = { entries: 0, fileBytes: 0, diskBytes: 0 }
  for (const folder of folders)
    for (const name of readdirSync(pathIn(dir, folder), 'buffer')) {
      const path = folder + nameOf(name)
      const info = lstatSync(pathIn(dir, path))
      hash.update(`${path}\0${stampOf(info)}\0`)
      totals.entries += 1
      totals.diskBytes += info.blocks * 512
      if (info.isDirectory()) folders.push(`${path}/`)
      else totals.fileBytes += info.size
      await pause()
    }
  return { ...totals, stamp: hash.digest('hex') }
}
