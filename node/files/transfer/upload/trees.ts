/**
 * A cache of unpacked working directories (trees) from earlier jobs. A job borrows one, so that only its changes are
 * unpacked, and returns it when it ends. Changes are tracked by group: a few consecutive archive entries that are
 * compressed together. A tree's patch is a file with the groups that were received after its archive. Trees are not
 * synced to disk, so only the process that created them trusts them.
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
import type { ArchiveContents } from '../../archive/inspect.ts'
import { ARCHIVE_LIMITS, limitsFor } from '../../archive/limits.ts'
import { stampOf } from '../../archive/pack-cache.ts'
import { moveEntries, unpackArchive } from '../../archive/unpack.ts'
import { updateTree } from '../../archive/update-tree.ts'
import type { Channel } from './difference.ts'
import { receiveGroupList, receiveGroups } from './patch.ts'

/** Limited because each tree's table of groups is held in memory. */
const MAX_TREES = 8
/**
 * Size limits as fractions of the archive, for one patch and for all patches of a tree. Larger changes are sent as a
 * delta of the whole archive (`difference.ts`), which takes more CPU time but can be much smaller.
 */
const MAX_PATCH_SHARE = 1 / 32
const MAX_PATCHES_SHARE = 1 / 8
/**
 * How long a tree can be patched. A patched tree expires with its archive, which contains an earlier job's files, so
 * the archive must be replaced in time.
 */
const PATCHABLE_MS = 86_400_000

export interface TreeRequest {
  requester: PeerId
  /** The empty directory to fill. */
  workDir: string
  /** A directory on the same disk, which the caller deletes after `giveBack`. */
  scratch: string
  signal: AbortSignal
  /** Called if a cached tree cannot be used. The whole archive is then unpacked. */
  onMiss: (error: Error) => undefined
}

export interface TreeUnpackRequest extends TreeRequest {
  /** The verified archive. */
  file: string
  /** Set if the whole archive has already been unpacked, to `unpackedDirIn(scratch)`. */
  unpacked?: ArchiveContents | undefined
}

export const unpackedDirIn = (scratch: string): string => join(scratch, 'unpacked')

export interface TreePatchRequest extends TreeRequest {
  /**
   * `archive` and `groupList` come from the Award, the signed message with which the requester selected this provider.
   */
  archive: Blob
  groupList: Digest
  /** Runs `receive` on a channel to the requester. Resolves with undefined if the requester has no patch. */
  exchange: <T>(receive: (channel: Channel) => Promise<T>) => Promise<T | undefined>
}

export interface Tree extends TreeStats, Omit<GroupLayout, 'groups'> {
  requester: PeerId
  /** The job does not wait for these. Undefined if the archive could not be read. */
  groups: Promise<GroupLayout['groups'] | undefined>
  /** Contains `archive` and `patch`, and also `files` while no job uses the tree. */
  folder: string
}

/** The locations of a tree's file groups in its archive and patch. */
interface GroupLayout {
  groups: GroupedArchive['groups']
  archiveBytes: number
  patchBytes: number
  /** When the job that uploaded the archive ended. Absent while it runs. */
  usedAt?: number
}

type IdleTree = Omit<Tree, 'groups'> & GroupLayout & { usedAt: number }

export class TreeCache {
  readonly #dir: string
  /** Newest first. */
  #idle: IdleTree[] = []
  readonly #trash: string
  /** Jobs whose tree may be cached when they end. */
  readonly #lent = new Set<TreeRequest>()

  constructor(dir: string, trash: string) {
    this.#dir = dir
    this.#trash = trash
  }

  /** @throws ArchiveError */
  async unpack(job: TreeUnpackRequest): Promise<Tree> {
    return await this.#lend(job, async () => await this.#unpack(job))
  }

  /**
   * Updates a cached tree without the full archive. Returns undefined if no tree can be patched; `workDir` is then
   * still empty.
   */
  async patch(job: TreePatchRequest, nowAt: number): Promise<Tree | undefined> {
    const { requester, archive, workDir, scratch, onMiss } = job
    const isCandidate = (tree: IdleTree): boolean => tree.requester === requester && tree.usedAt > nowAt - PATCHABLE_MS
    if (!this.#idle.some(isCandidate)) return undefined
    return await this.#lend(job, async () => {
      const folder = join(scratch, 'tree')
      const layout = await this.#patch(job, isCandidate, folder).catch(onMiss)
      if (layout === undefined) {
        await deleteFolder(folder)
        return undefined
      }
      const stats = await moveIntoWorkDir(workDir, join(folder, 'files'), archive.sizeBytes)
      return { ...stats, ...layout, groups: Promise.resolve(layout.groups), requester, folder }
    })
  }

  async #lend<T extends Tree | undefined>(job: TreeRequest, work: () => Promise<T>): Promise<T> {
    this.#lent.add(job)
    let tree: T | undefined
    try {
      tree = await work()
      return tree
    } finally {
      if (tree === undefined) this.#lent.delete(job)
    }
  }

  async #unpack(job: TreeUnpackRequest): Promise<Tree> {
    const { requester, file, workDir, scratch, signal, onMiss } = job
    const { size } = await stat(file)
    const limits = { ...limitsFor(size), signal }
    const unpacked = unpackedDirIn(scratch)
    const folder = join(scratch, 'tree')
    const archive = join(folder, 'archive')
    await mkdir(folder)
    await link(file, archive).catch(() => this.#lent.delete(job))
    const groups = readGroups(archive, size).then((read) => read.groups, onMiss)
    let fullUnpack = job.unpacked
    if (fullUnpack === undefined && !(await this.#update(await groups, job, limits, unpacked).catch(onMiss))) {
      await rm(unpacked, { recursive: true, force: true })
      fullUnpack = await unpackArchive(file, unpacked, limits)
    }
    const stats = await moveIntoWorkDir(workDir, unpacked, size)
    // Do not cache the tree if two groups contain the same directory: an update could not tell when to remove it.
    if (fullUnpack !== undefined && fullUnpack.entries.length !== stats.entries) this.#lent.delete(job)
    return { ...stats, requester, groups, archiveBytes: size, patchBytes: 0, folder }
  }

  /** Moves a tree to `folder`, and updates its files there. */
  async #patch(
    job: TreePatchRequest,
    isCandidate: (tree: IdleTree) => boolean,
    folder: string
  ): Promise<GroupLayout | undefined> {
    const { archive, signal } = job
    const received = await job.exchange(async (channel) => {
      const listed = await receiveGroupList(channel, job, this.#idle.filter(isCandidate).map(groupListOfTree))
      const base = this.#idle.find((tree) => isCandidate(tree) && isPatchable(tree, listed, archive))
      if (base !== undefined) this.#take(base, folder)
      await receiveGroups(channel, listed, ({ digest }) => base?.groups.has(digest) === false, join(folder, 'patch'))
      return base && { base, stored: layoutAfterPatch(base, listed) }
    })
    if (received === undefined) return undefined
    const { base, stored: layout } = received
    const files = join(folder, 'files')
    const scratch = join(folder, 'update')
    await checkUnchanged(files, base)
    await mkdir(scratch)
    const before = archiveIn(folder, base)
    const after = archiveIn(folder, layout)
    await updateTree(files, { ...limitsFor(archive.sizeBytes), signal, before, after, scratch })
    await rm(scratch, { recursive: true })
    return layout
  }

  /**
   * Removes a tree from the cache and moves it to `folder`. Synchronous, so that a cache sweep never sees an untracked
   * tree.
   */
  #take(base: IdleTree, folder: string): void {
    this.#idle = this.#idle.filter((tree) => tree !== base)
    renameSync(base.folder, folder)
  }

  /** Creates `dest` with the archive's files by updating a cached tree. Returns false if no tree is similar enough. */
  async #update(
    groups: GroupLayout['groups'] | undefined,
    { requester, scratch, file }: TreeUnpackRequest,
    limits: ReturnType<typeof limitsFor>,
    dest: string
  ): Promise<boolean> {
    if (groups === undefined) return false
    const isSimilar = (tree: IdleTree): boolean =>
      [...tree.groups.keys()].filter((digest) => groups.has(digest)).length > tree.groups.size / 2
    const base = this.#idle.find((tree) => tree.requester === requester && isSimilar(tree))
    if (base === undefined) return false
    const baseDir = join(scratch, 'base')
    const files = join(scratch, 'base', 'files')
    this.#take(base, baseDir)
    try {
      await checkUnchanged(files, base)
      await updateTree(files, {
        ...limits,
        before: archiveIn(baseDir, base),
        after: { file, groups },
        scratch: baseDir
      })
      await rename(files, dest)
      return true
    } finally {
      // The folder contains an earlier job's files, which a request to delete that job would not find here.
      await deleteFolder(baseDir)
    }
  }

  /** Returns a tree to the cache. Call it once all of the job's processes have exited. */
  async giveBack(job: TreeRequest, tree: Tree, nowAt: number): Promise<void> {
    const groups = await tree.groups
    if (!this.#lent.delete(job) || groups === undefined) return
    const folder = join(this.#dir, `tree-${randomUUID()}`)
    await mkdir(this.#dir, { recursive: true, mode: 0o700 })
    await rename(job.workDir, join(tree.folder, 'files'))
    await rename(tree.folder, folder)
    this.#idle.unshift({ ...tree, groups, folder, usedAt: tree.usedAt ?? nowAt })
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
    // A patched tree's archive and patch contain files of earlier jobs.
    for (const { scratch } of running)
      for (const name of ['archive', 'patch']) await rm(join(scratch, 'tree', name), { force: true })
  }

  async evict(maxBytes: number, oldestAt: number): Promise<void> {
    let remainingBytes = maxBytes
    await this.#keepOnly((tree, index) => {
      const fits = index < MAX_TREES && tree.usedAt > oldestAt && diskBytesOf(tree) <= remainingBytes
      if (fits) remainingBytes -= diskBytesOf(tree)
      return fits
    })
  }

  async #keepOnly(isKept: (tree: IdleTree, index: number) => boolean): Promise<void> {
    const previous = this.#idle
    this.#idle = previous.filter(isKept)
    for (const { folder } of previous.filter((tree) => !this.#idle.includes(tree)))
      await removeFolder(folder, this.#trash)
  }
}

function diskBytesOf({ diskBytes, archiveBytes, patchBytes }: IdleTree): number {
  return diskBytes + archiveBytes + patchBytes
}

function archiveIn(folder: string, { groups, patchBytes }: GroupLayout): GroupedArchive {
  return { file: join(folder, 'archive'), ...(patchBytes > 0 && { patchFile: join(folder, 'patch') }), groups }
}

function groupListOfTree({ groups }: GroupLayout): Buffer {
  return groupListOf([...groups].map(([digest, { length }]) => ({ digest, length })))
}

function isPatchable(
  { groups, patchBytes }: GroupLayout,
  listed: readonly ListedGroup[],
  { sizeBytes }: Blob
): boolean {
  const missingBytes = lengthOf(listed.filter(({ digest }) => !groups.has(digest)))
  return missingBytes <= sizeBytes * MAX_PATCH_SHARE && patchBytes + missingBytes <= sizeBytes * MAX_PATCHES_SHARE
}

/** The locations of the listed groups once the missing ones are appended to the tree's patch. */
function layoutAfterPatch(base: IdleTree, listed: readonly ListedGroup[]): GroupLayout {
  const groups: GroupLayout['groups'] = new Map()
  let { patchBytes } = base
  for (const { digest, length } of listed) {
    groups.set(digest, base.groups.get(digest) ?? { at: patchBytes, length, isInPatch: true })
    if (!base.groups.has(digest)) patchBytes += length
  }
  return { groups, patchBytes, archiveBytes: base.archiveBytes, usedAt: base.usedAt }
}

async function checkUnchanged(files: string, { stamp }: TreeStats): Promise<void> {
  if ((await scanTree(files)).stamp !== stamp) throw new Error('the cached directory was changed')
}

/** Moves the files of an archive of this size into `workDir`. @throws ArchiveError tooLarge */
async function moveIntoWorkDir(workDir: string, files: string, sizeBytes: number): Promise<TreeStats> {
  await moveEntries(files, workDir)
  await rmdir(files)
  const stats = await scanTree(workDir)
  // An update checks the limits only for the files that it adds.
  if (stats.entries > ARCHIVE_LIMITS.maxEntries || stats.fileBytes > limitsFor(sizeBytes).maxUnpackedBytes)
    throw new ArchiveError(ArchiveErrorCode.tooLarge, 'the archive has too many or too large files')
  return stats
}

interface TreeStats {
  /** A fingerprint that changes with any modification in the directory, since no program can restore a ctime. */
  stamp: string
  entries: number
  fileBytes: number
  diskBytes: number
}

async function scanTree(dir: string): Promise<TreeStats> {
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
