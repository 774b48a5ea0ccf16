/** The host's snapshots: trees of hard links into a cache of files. A claim keeps a snapshot for a job or workload. */
import { createHash, hash, randomUUID } from 'node:crypto'
import { createWriteStream, existsSync, readdirSync, readFileSync, renameSync } from 'node:fs'
import { chmod, link, lutimes, mkdir, readdir, rename, rm, stat, symlink, utimes } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import type { Readable } from 'node:stream'
import { pipeline } from 'node:stream/promises'
import { replaceFile } from '../../core/disk/replace-file.ts'
import { bytesOf } from '../../files/archive/byte-names.ts'
import { SNAPSHOTS_FOLDER } from '../../files/archive/ignore-files.ts'
import { UsageError } from '../command/errors.ts'
import type { Entry, FileEntry, Snapshots } from './wire.ts'

/** How long unused files stay for a repeat, and the remains of an interrupted upload for its next try. */
const UNUSED_MS = 3 * 86_400_000

interface Claim {
  snapshots: string[]
  claimedAt: number
  /** Such as `/v1/maps/NAME`. Absent until the node has accepted the submission. */
  owner?: string
}

/** An idle workload has ended, but can be resumed. */
export type OwnerState = 'running' | 'idle' | 'gone'

export class SnapshotStore {
  readonly #root: string
  #pending: { file: string; claim: Claim; snapshots: Snapshots } | undefined

  constructor(root: string) {
    this.#root = root
  }

  async open(): Promise<void> {
    for (const name of [SNAPSHOTS_FOLDER, 'cache', 'claims', 'partial'])
      await mkdir(join(this.#root, name), { recursive: true, mode: 0o700 })
  }

  /** Claims the snapshots for the next submission, and returns the files that must be uploaded. */
  async begin(snapshots: Snapshots): Promise<FileEntry[]> {
    const file = join(this.#root, 'claims', `${randomUUID()}.json`)
    const claim = { snapshots: Object.keys(snapshots), claimedAt: Date.now() }
    await replaceFile(file, JSON.stringify(claim))
    this.#pending = { file, claim, snapshots }
    const files = Object.values(snapshots).flatMap((entries) => entries.filter((entry) => entry.type === 'file'))
    const distinct = new Map(files.map((entry) => [this.#cached(entry), entry]))
    return [...distinct].flatMap(([cached, entry]) => (existsSync(cached) ? [] : entry))
  }

  async receive(entry: FileEntry, content: Readable): Promise<void> {
    const partial = this.#partial()
    const digest = createHash('sha256')
    try {
      content.on('data', (chunk: Buffer) => digest.update(chunk))
      await pipeline(content, createWriteStream(partial, { flush: true }))
      if (digest.digest('hex') !== entry.sha256)
        throw new UsageError(`${entry.path} changed while it was uploaded`, 'run the command again')
      await chmod(partial, entry.mode | 0o400)
      await utimes(partial, new Date(), new Date(entry.mtimeMs))
      await rename(partial, this.#cached(entry))
    } finally {
      await rm(partial, { force: true })
    }
  }

  /**
   * Builds the claimed snapshots and submits them. If `send` fails, the node may have accepted them, so the claim stays.
   * @param send resolves with the owner, or with none if the node refused
   */
  async submit<T extends { owner: string | undefined }>(send: () => Promise<T>): Promise<T> {
    if (this.#pending === undefined) return await send()
    const { file, claim, snapshots } = this.#pending
    await this.#build(snapshots)
    this.#pending = undefined
    const sent = await send()
    if (sent.owner === undefined) await rm(file, { force: true })
    else await replaceFile(file, JSON.stringify({ ...claim, claimedAt: Date.now(), owner: sent.owner }))
    return sent
  }

  /** Gives up an upload that was not submitted. */
  async close(): Promise<void> {
    if (this.#pending !== undefined) await rm(this.#pending.file, { force: true })
  }

  async #build(snapshots: Snapshots): Promise<void> {
    for (const [id, entries] of Object.entries(snapshots)) {
      const snapshot = join(this.#root, SNAPSHOTS_FOLDER, id)
      if (existsSync(snapshot)) continue
      const partial = this.#partial()
      try {
        for (const entry of entries) await this.#place(entry, join(partial, entry.path))
        // Archives contain these times. They are set last, since adding a file changes its directory's.
        for (const { type, path, mtimeMs } of entries)
          if (type !== 'file' && mtimeMs !== undefined)
            await lutimes(bytesOf(join(partial, path)), new Date(), new Date(mtimeMs))
        await rename(partial, snapshot)
      } catch (error) {
        await rm(partial, { recursive: true, force: true })
        // Another command may have built the same one meanwhile.
        if (!existsSync(snapshot)) throw error
      }
    }
  }

  /** Removes the snapshots that no owner needs, and files that have long been unused. */
  async sweep(stateOf: (owner: string) => Promise<OwnerState>, now = Date.now()): Promise<void> {
    for (const [owner, claims] of Map.groupBy(this.#claims(), (claim) => claim.owner)) {
      const state = owner === undefined ? undefined : await stateOf(owner)
      // Its jobs may still read the snapshots of an earlier submission.
      if (state === 'running') continue
      const latestAt = Math.max(...claims.map(({ claimedAt }) => claimedAt))
      const keptFromAt = state === 'idle' ? latestAt : now - UNUSED_MS
      for (const { file, claimedAt } of claims)
        if (state === 'gone' || claimedAt < keptFromAt) await rm(file, { force: true })
    }
    for (const id of await readdir(join(this.#root, SNAPSHOTS_FOLDER))) {
      // Another command may have claimed it a moment ago.
      if (this.#claims().some(({ snapshots }) => snapshots.includes(id))) continue
      // Nobody must find half of a snapshot.
      const removed = this.#partial()
      renameSync(join(this.#root, SNAPSHOTS_FOLDER, id), removed)
      await rm(removed, { recursive: true })
    }
    // An upload in progress counts on the cache.
    const unsubmitted = this.#claims().flatMap(({ owner, snapshots }) => (owner === undefined ? snapshots : []))
    if (unsubmitted.some((id) => !existsSync(join(this.#root, SNAPSHOTS_FOLDER, id)))) return
    for (const folder of ['cache', 'partial'])
      for (const name of await readdir(join(this.#root, folder))) {
        const path = join(this.#root, folder, name)
        const { nlink, ctimeMs } = await stat(path)
        if ((folder === 'partial' || nlink === 1) && now - ctimeMs > UNUSED_MS) await rm(path, { recursive: true })
      }
  }

  #claims(): Array<Claim & { file: string }> {
    const folder = join(this.#root, 'claims')
    return readdirSync(folder)
      .filter((name) => name.endsWith('.json'))
      .map((name) => join(folder, name))
      .map((file) => ({ ...(JSON.parse(readFileSync(file, 'utf8')) as Claim), file }))
  }

  async #place(entry: Entry, path: string): Promise<void> {
    await mkdir(bytesOf(entry.type === 'folder' ? path : dirname(path)), { recursive: true })
    if (entry.type === 'link') await symlink(bytesOf(entry.target), bytesOf(path))
    if (entry.type === 'file') await link(this.#cached(entry), bytesOf(path))
  }

  /** Hard links share their mode, so it is part of the key. A file keeps the time of its first upload. */
  #cached({ path, sha256, mode }: FileEntry): string {
    return join(this.#root, 'cache', hash('sha256', JSON.stringify([path, sha256, mode])))
  }

  #partial(): string {
    return join(this.#root, 'partial', randomUUID())
  }
}
