/** The host's snapshots: trees of hard links into a cache of files. A claim keeps a snapshot for a job or workload. */
import { createHash, hash, randomUUID } from 'node:crypto'
import { createWriteStream, existsSync, readdirSync, readFileSync, renameSync } from 'node:fs'
import { chmod, link, mkdir, readdir, rename, rm, stat, symlink, utimes } from 'node:fs/promises'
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

  async build(): Promise<void> {
    for (const [id, entries] of Object.entries(this.#pending?.snapshots ?? {})) {
      const snapshot = join(this.#root, SNAPSHOTS_FOLDER, id)
      if (existsSync(snapshot)) continue
      const partial = this.#partial()
      try {
        for (const entry of entries) await this.#place(entry, join(partial, entry.path))
        await rename(partial, snapshot)
      } catch (error) {
        await rm(partial, { recursive: true, force: true })
        // Another command may have built the same one meanwhile.
        if (!existsSync(snapshot)) throw error
      }
    }
  }

  /** @param owner undefined if the submission was refused */
  async assign(owner: string | undefined): Promise<void> {
    if (this.#pending === undefined) return
    const { file, claim } = this.#pending
    this.#pending = undefined
    if (owner === undefined) await rm(file, { force: true })
    else await replaceFile(file, JSON.stringify({ ...claim, owner }))
  }

  /** Removes the snapshots whose owners are all gone, and files that have long been unused. */
  async sweep(isGone: (owner: string) => Promise<boolean>, now = Date.now()): Promise<void> {
    for (const { file, owner, claimedAt } of this.#claims())
      if (owner === undefined ? now - claimedAt > UNUSED_MS : await isGone(owner)) await rm(file, { force: true })
    for (const id of await readdir(join(this.#root, SNAPSHOTS_FOLDER))) {
      // Another command may have claimed it a moment ago.
      if (this.#claims().some(({ snapshots }) => snapshots.includes(id))) continue
      // Nobody must find half of a snapshot.
      const removed = this.#partial()
      renameSync(join(this.#root, SNAPSHOTS_FOLDER, id), removed)
      await rm(removed, { recursive: true })
    }
    // An upload in progress counts on the cache.
    if (this.#claims().some(({ owner }) => owner === undefined)) return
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

  /** Hard links share their mode and time, so those are part of the key. */
  #cached({ path, sha256, mode, mtimeMs }: FileEntry): string {
    return join(this.#root, 'cache', hash('sha256', JSON.stringify([path, sha256, mode, mtimeMs])))
  }

  #partial(): string {
    return join(this.#root, 'partial', randomUUID())
  }
}
