/**
 * Unpacked working directories of earlier jobs. A job takes one over, so that only its changes are unpacked, and gives it
 * back at its end. They are not synced to the disk, so only the process that made them trusts them.
 */
import { createHash, randomUUID } from 'node:crypto'
import { lstatSync, readdirSync, renameSync } from 'node:fs'
import { link, mkdir, rename, rm, stat } from 'node:fs/promises'
import { join } from 'node:path'
import type { PeerId } from '../../../../protocol/messages/messages.ts'
import { pacer } from '../../../core/disk/file-calls.ts'
import { deleteFolder, removeFolder } from '../../../machine/privileged/host/remove-folder.ts'
import { nameOf, pathIn } from '../../archive/byte-names.ts'
import { ArchiveError, ArchiveErrorCode } from '../../archive/errors.ts'
import { type GroupedArchive, readGroups } from '../../archive/groups.ts'
import { ARCHIVE_LIMITS, limitsFor } from '../../archive/limits.ts'
import { stampOf } from '../../archive/pack-cache.ts'
import { moveEntries, unpackArchive } from '../../archive/unpack.ts'
import { updateTree } from '../../archive/update-tree.ts'

/** Each costs memory for its groups. */
const MAX_TREES = 8

export interface Unpacking {
  requester: PeerId
  /** The verified archive. */
  file: string
  /** The empty directory to fill. */
  workDir: string
  /** A directory on the same disk, which the caller deletes after `giveBack`. */
  scratch: string
  signal: AbortSignal
  /** Called if a cached tree cannot be used. The whole archive is then unpacked. */
  onMiss: (error: Error) => undefined
}

export interface Tree extends Survey {
  requester: PeerId
  groups: GroupedArchive['groups']
  /** Has `archive`, and `files` while no job uses them. */
  folder: string
}

export class TreeCache {
  readonly #dir: string
  /** The newest first. */
  #idle: Array<Tree & { usedAt: number }> = []
  readonly #trash: string
  /** Jobs whose tree may be cached when they end. */
  readonly #lent = new Set<Unpacking>()

  constructor(dir: string, trash: string) {
    this.#dir = dir
    this.#trash = trash
  }

  /** @throws ArchiveError */
  async unpack(job: Unpacking): Promise<Tree> {
    this.#lent.add(job)
    try {
      return await this.#unpack(job)
    } catch (error) {
      this.#lent.delete(job)
      throw error
    }
  }

  async #unpack(job: Unpacking): Promise<Tree> {
    const { requester, file, workDir, scratch, signal, onMiss } = job
    const { size } = await stat(file)
    const limits = { ...limitsFor(size), signal }
    const after = await readGroups(file)
    const [unpacked, folder] = [join(scratch, 'unpacked'), join(scratch, 'tree')]
    const isUpdated = await this.#update(after, job, limits, unpacked).catch(onMiss)
    if (!isUpdated) await rm(unpacked, { recursive: true, force: true })
    const whole = isUpdated ? undefined : await unpackArchive(file, unpacked, limits)
    await moveEntries(unpacked, workDir)
    const found = await survey(workDir)
    // An update has checked only what it added.
    if (found.entries > ARCHIVE_LIMITS.maxEntries || found.fileBytes > limits.maxUnpackedBytes)
      throw new ArchiveError(ArchiveErrorCode.tooLarge, 'the archive has too many or too large files')
    // If two groups have the same directory, an update could not tell when to remove it.
    if (whole !== undefined && whole.entries.length !== found.entries) this.#lent.delete(job)
    await mkdir(folder)
    await link(file, join(folder, 'archive')).catch(() => this.#lent.delete(job))
    return { ...found, diskBytes: found.diskBytes + size, requester, groups: after.groups, folder }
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
    const [taken, files] = [join(scratch, 'base'), join(scratch, 'base', 'files')]
    this.#idle = this.#idle.filter((tree) => tree !== base)
    // Synchronous, so that a sweep never sees a tree that belongs to nobody.
    renameSync(base.folder, taken)
    try {
      if ((await survey(files)).stamp !== base.stamp) throw new Error('the cached directory was changed')
      const before = { file: join(taken, 'archive'), groups: base.groups }
      await updateTree(files, { ...limits, before, after, scratch: taken })
      await rename(files, dest)
      return true
    } finally {
      // It has files of an earlier job, which a deletion request would not find here.
      await deleteFolder(taken)
    }
  }

  /** Call it when no process of the job is left. */
  async giveBack(job: Unpacking, tree: Tree, usedAt: number): Promise<void> {
    if (!this.#lent.delete(job)) return
    const folder = join(this.#dir, `tree-${randomUUID()}`)
    await mkdir(this.#dir, { recursive: true, mode: 0o700 })
    await rename(job.workDir, join(tree.folder, 'files'))
    await rename(tree.folder, folder)
    this.#idle.unshift({ ...tree, folder, usedAt })
  }

  get folders(): string[] {
    return this.#idle.map(({ folder }) => folder)
  }

  get diskBytes(): number {
    return this.#idle.reduce((sum, { diskBytes }) => sum + diskBytes, 0)
  }

  async forget(requester: PeerId): Promise<void> {
    for (const job of this.#lent) if (job.requester === requester) this.#lent.delete(job)
    await this.#keepOnly((tree) => tree.requester !== requester)
  }

  async evict(maxBytes: number, oldestAt: number): Promise<void> {
    let room = maxBytes
    await this.#keepOnly(({ diskBytes, usedAt }, index) => {
      const fits = index < MAX_TREES && usedAt > oldestAt && diskBytes <= room
      if (fits) room -= diskBytes
      return fits
    })
  }

  async #keepOnly(isKept: (tree: Tree & { usedAt: number }, index: number) => boolean): Promise<void> {
    const before = this.#idle
    this.#idle = before.filter(isKept)
    for (const { folder } of before.filter((tree) => !this.#idle.includes(tree)))
      await removeFolder(folder, this.#trash)
  }
}

interface Survey {
  /** Differs after any change below the directory, since no program can restore a ctime. */
  stamp: string
  entries: number
  fileBytes: number
  diskBytes: number
}

async function survey(dir: string): Promise<Survey> {
  const [hash, pause, folders] = [createHash('sha256'), pacer(), ['']]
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
