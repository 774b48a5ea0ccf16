/**
 * Stores snapshots on the remote host of `swarm --on`. A snapshot is a copy of the files that a client uploaded, built
 * as a tree of hard links into a file cache. A claim protects a snapshot from garbage collection while a job or
 * workload needs it.
 */
import { createHash, hash, randomUUID } from 'node:crypto'
import {
  chmodSync,
  existsSync,
  linkSync,
  lstatSync,
  lutimesSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  symlinkSync
} from 'node:fs'
import { mkdir, readdir, realpath, rename, rm } from 'node:fs/promises'
import { basename, dirname, join, relative } from 'node:path'
import type { Readable } from 'node:stream'
import { pacer } from '../../core/disk/file-calls.ts'
import { replaceFile } from '../../core/disk/replace-file.ts'
import { bytesOf } from '../../files/archive/byte-names.ts'
import { SNAPSHOTS_FOLDER } from '../../files/archive/ignore-files.ts'
import { MAX_COPY_BYTES } from '../../files/data/dataset-copies.ts'
import { type Write, writeTree } from '../../files/tree/writer.ts'
import type { ServiceView } from '../../workloads/serving/setup.ts'
import { inBatches, JoinedFiles, UnreadFileError } from './joined-files.ts'
import type { Entry, FileEntry, Footprint, Snapshots } from './wire.ts'

/** How long to keep unused files for a re-run, and an interrupted upload for a retry. */
const UNUSED_TTL_MS = 3 * 86_400_000
const TIME_PRECISION_MS = 0.002
/**
 * Spare claims keep the snapshots of the work that has ended last. Linking a file again would change its ctime, after
 * which the node hashes and packs it again. There are several, so that other work may run before the re-run.
 */
const MAX_SPARE_CLAIMS = 4
const SPARE_PREFIX = 'spare'

interface Claim {
  snapshots: string[]
  claimedAt: number
  /**
   * The API path of the job or workload, such as `/v1/maps/NAME`. Absent until the node has accepted the submission.
   */
  owner?: string
}

/** An idle workload needs only its latest submission, such as one that has ended and can be resumed. */
export type OwnerState = 'running' | 'idle' | 'gone'

/** A service needs its earlier submissions as long as their replicas run, or it may roll back to one. */
export function serviceOwnerState({ state, takenBack, generation, replicas }: ServiceView): OwnerState {
  const isRolledOut = state === 'ready' && replicas.every((replica) => replica.generation === generation)
  return isRolledOut && takenBack === undefined ? 'idle' : 'running'
}

interface SweepOptions {
  now?: number
  /** An upload for which all unused files go at once, except its own. */
  roomFor?: Footprint | undefined
  /** Whether the snapshots of the work that has ended last stay for a re-run. */
  keepsSpare?: boolean
}

class WrongDigestError extends Error {}

export class SnapshotStore {
  readonly root: string
  #pending: { file: string; claim: Claim; snapshots: Snapshots } | undefined

  constructor(root: string) {
    this.root = root
  }

  async open(): Promise<void> {
    for (const name of [SNAPSHOTS_FOLDER, 'cache', 'claims', 'partial'])
      await mkdir(join(this.root, name), { recursive: true, mode: 0o700 })
  }

  /** Claims the snapshots for the next submission, and returns the files that must be uploaded. */
  async begin(snapshots: Snapshots): Promise<FileEntry[]> {
    const file = join(this.root, 'claims', `${randomUUID()}.json`)
    const claim = { snapshots: Object.keys(snapshots), claimedAt: Date.now() }
    await replaceFile(file, JSON.stringify(claim))
    await this.close()
    this.#pending = { file, claim, snapshots }
    return this.#missingFiles(snapshots)
  }

  /**
   * The disk space that a submission takes, at most: `totalBytes` with all of its files, and `addedBytes` without those
   * that are here already.
   */
  spaceFor({ copyBytes, files }: Footprint): { totalBytes: number; addedBytes: number } {
    const space = { totalBytes: copyBytes, addedBytes: copyBytes }
    for (const [name, sizeBytes] of Object.entries(files)) {
      space.totalBytes += sizeBytes
      if (!existsSync(join(this.root, 'cache', name))) space.addedBytes += sizeBytes
    }
    return space
  }

  /** The files of a snapshot that `begin` has claimed. `cached` is relative to the root. */
  pendingFilesOf(id: string): Array<{ path: string; cached: string }> {
    const entries = this.#pending?.snapshots[id]
    if (entries === undefined) throw new Error(`the snapshot ${id} is not being uploaded`)
    return [...this.#byCachePath({ [id]: entries })].map(([cached, { path }]) => ({
      path,
      cached: relative(this.root, cached)
    }))
  }

  /** The owners of the snapshots that have a file at this path of the client. */
  ownersOfFile(path: string): string[] {
    const hasFile = (id: string): boolean => existsSync(bytesOf(join(this.root, SNAPSHOTS_FOLDER, id, path)))
    return this.#readClaims().flatMap(({ owner, snapshots }) => (snapshots.some(hasFile) ? (owner ?? []) : []))
  }

  claimsOf(id: string): Array<Pick<Claim, 'owner'>> {
    return this.#readClaims().filter(({ snapshots }) => snapshots.includes(id))
  }

  #missingFiles(snapshots: Snapshots): FileEntry[] {
    return [...this.#byCachePath(snapshots)].flatMap(([cached, entry]) => (existsSync(cached) ? [] : entry))
  }

  #byCachePath(snapshots: Snapshots): Map<string, FileEntry> {
    const files = Object.values(snapshots).flatMap((entries) => entries.filter((entry) => entry.type === 'file'))
    return new Map(files.map((entry) => [this.#cachePath(entry), entry]))
  }

  /**
   * Caches joined files, whose header lists their entries. If the stream breaks, those that are whole are kept.
   * @returns the files that have changed since they were hashed
   */
  async receive(content: Readable): Promise<FileEntry[]> {
    const joined = new JoinedFiles(content)
    const entries = await joined.header<FileEntry[]>()
    const cache = await realpath(join(this.root, 'cache'))
    const writes = entries.map((entry, index) => {
      const create = async (staged: string): Promise<void> => {
        const digest = createHash('sha256')
        await joined.save(index, staged, 0o600, (chunk) => digest.update(chunk))
        if (digest.digest('hex') !== entry.sha256) throw new WrongDigestError()
        chmodSync(staged, entry.mode | 0o400)
      }
      return { ...entry, path: join(cache, cacheName(entry)), create, entry } satisfies Write & { entry: FileEntry }
    })
    const changed: FileEntry[] = []
    for (const batch of inBatches(writes))
      for (const [{ entry }, error] of await writeTree(batch, { stagingPath: () => this.#newPartialPath() })) {
        if (!(error instanceof WrongDigestError || error instanceof UnreadFileError)) throw error
        changed.push(entry)
      }
    return changed
  }

  /**
   * Builds the claimed snapshots and submits them. If `send` fails, the node may still have accepted them, so the claim
   * is kept.
   * @param send resolves with the owner, which is undefined if the node rejected the submission
   */
  async submit<T extends { owner: string | undefined }>(send: () => Promise<T>): Promise<T> {
    if (this.#pending === undefined) return await send()
    const { file, claim, snapshots } = this.#pending
    await this.#build(snapshots)
    await this.#setTimes(snapshots)
    this.#pending = undefined
    const sent = await send()
    if (sent.owner === undefined) await rm(file, { force: true })
    else await replaceFile(file, JSON.stringify({ ...claim, claimedAt: Date.now(), owner: sent.owner }))
    return sent
  }

  /** Releases the claim of an upload that was never submitted. */
  async close(): Promise<void> {
    if (this.#pending !== undefined) await rm(this.#pending.file, { force: true })
  }

  async #build(snapshots: Snapshots): Promise<void> {
    for (const [id, entries] of Object.entries(snapshots)) {
      const snapshot = join(this.root, SNAPSHOTS_FOLDER, id)
      if (existsSync(snapshot)) continue
      const partial = this.#newPartialPath()
      try {
        await this.#createEntries(entries, partial)
        await rename(partial, snapshot)
      } catch (error) {
        await rm(partial, { recursive: true, force: true })
        // Another command may have built the same snapshot concurrently.
        if (!existsSync(snapshot)) throw error
      }
    }
  }

  /**
   * Gives reused files the times of this submission, on which `make` relies. Earlier work keeps its own, because the
   * node packs a project when it is submitted.
   */
  async #setTimes(snapshots: Snapshots): Promise<void> {
    const pause = pacer()
    for (const [id, entries] of Object.entries(snapshots))
      for (const { path, mtimeMs } of entries) {
        await pause()
        const target = bytesOf(join(this.root, SNAPSHOTS_FOLDER, id, path))
        // Setting a time changes the ctime, after which the node hashes the file again.
        if (mtimeMs === undefined || Math.abs(lstatSync(target).mtimeMs - mtimeMs) < TIME_PRECISION_MS) continue
        lutimesSync(target, new Date(), Math.max(0, mtimeMs) / 1000)
      }
  }

  /** Removes the snapshots that no owner needs, and files that have long been unused. */
  async sweep(
    stateOf: (owner: string) => Promise<OwnerState>,
    { now = Date.now(), roomFor, keepsSpare = false }: SweepOptions = {}
  ): Promise<void> {
    let lastEnded: Claim | undefined
    for (const [owner, claims] of Map.groupBy(this.#readClaims(), (claim) => claim.owner)) {
      const state = owner === undefined ? undefined : await stateOf(owner)
      // A running workload's jobs may still read the snapshots of an earlier submission.
      if (state === 'running') continue
      const latestAt = Math.max(...claims.map(({ claimedAt }) => claimedAt))
      const cutoffAt = state === 'idle' ? latestAt : now - UNUSED_TTL_MS
      for (const claim of claims) {
        if (state === 'gone' && claim.claimedAt > (lastEnded?.claimedAt ?? 0)) lastEnded = claim
        if (state === 'gone' || claim.claimedAt < cutoffAt) await rm(claim.file, { force: true })
      }
    }
    if (keepsSpare && lastEnded !== undefined) {
      const { snapshots } = lastEnded
      const file = join(this.root, 'claims', `${SPARE_PREFIX}-${hash('sha256', snapshots.join())}.json`)
      await replaceFile(file, JSON.stringify({ snapshots, claimedAt: now } satisfies Claim))
    }
    const spares = this.#readClaims().filter(({ file }) => basename(file).startsWith(SPARE_PREFIX))
    spares.sort((a, b) => b.claimedAt - a.claimedAt)
    for (const { file } of spares.slice(keepsSpare ? MAX_SPARE_CLAIMS : 0)) await rm(file, { force: true })
    for (const id of await readdir(join(this.root, SNAPSHOTS_FOLDER))) {
      // Another command may have claimed it a moment ago.
      if (this.claimsOf(id).length > 0) continue
      // Rename first, so that no other command sees a half-deleted snapshot.
      const trashPath = this.#newPartialPath()
      renameSync(join(this.root, SNAPSHOTS_FOLDER, id), trashPath)
      await rm(trashPath, { recursive: true })
    }
    // Skip cache cleanup during an upload, which relies on the cached files.
    const unsubmitted = this.#readClaims().flatMap(({ owner, snapshots }) => (owner === undefined ? snapshots : []))
    if (unsubmitted.some((id) => !existsSync(join(this.root, SNAPSHOTS_FOLDER, id)))) return
    const pause = pacer()
    for (const folder of ['cache', 'partial'])
      for (const name of await readdir(join(this.root, folder))) {
        await pause()
        const path = join(this.root, folder, name)
        const info = lstatSync(path, { throwIfNoEntry: false })
        if (info === undefined) continue
        const isOld = now - info.ctimeMs > UNUSED_TTL_MS
        const isUnwanted = roomFor === undefined ? isOld : !(name in roomFor.files)
        if (folder === 'partial' ? isOld : info.nlink === 1 && isUnwanted) await rm(path, { recursive: true })
      }
  }

  #readClaims(): Array<Claim & { file: string }> {
    const folder = join(this.root, 'claims')
    return readdirSync(folder)
      .filter((name) => name.endsWith('.json'))
      .map((name) => join(folder, name))
      .map((file) => ({ ...(JSON.parse(readFileSync(file, 'utf8')) as Claim), file }))
  }

  async #createEntries(entries: readonly Entry[], root: string): Promise<void> {
    const pause = pacer()
    const folders = new Set<string>()
    for (const entry of entries) {
      await pause()
      const path = join(root, entry.path)
      const folder = entry.type === 'folder' ? path : dirname(path)
      if (!folders.has(folder)) mkdirSync(bytesOf(folder), { recursive: true })
      folders.add(folder)
      if (entry.type === 'link') symlinkSync(bytesOf(entry.target), bytesOf(path))
      if (entry.type === 'file') linkSync(this.#cachePath(entry), bytesOf(path))
    }
  }

  #cachePath(entry: FileEntry): string {
    return join(this.root, 'cache', cacheName(entry))
  }

  #newPartialPath(): string {
    return join(this.root, 'partial', randomUUID())
  }
}

export function footprintOf(snapshots: Snapshots): Footprint {
  // The node packs a project, whose snapshot has folders, and copies small datasets. It reads large ones in place.
  const copied = Object.values(snapshots).filter(
    (entries) => entries.some(({ type }) => type === 'folder') || sizeOf(entries) <= MAX_COPY_BYTES
  )
  const files = Object.values(snapshots).flatMap((entries) => entries.filter((entry) => entry.type === 'file'))
  return {
    copyBytes: sizeOf(copied.flat()),
    files: Object.fromEntries(files.map((entry) => [cacheName(entry), entry.sizeBytes]))
  }
}

/** Hard links share their mode, so it is part of the name. */
function cacheName({ path, sha256, mode }: FileEntry): string {
  return hash('sha256', JSON.stringify([path, sha256, mode]))
}

function sizeOf(entries: readonly Entry[]): number {
  return entries.reduce((sum, entry) => sum + (entry.type === 'file' ? entry.sizeBytes : 0), 0)
}
