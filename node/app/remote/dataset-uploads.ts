/**
 * Records which datasets were uploaded to a deputy's host, for `swarm data where` and `forget`. Snapshots are hard
 * links into the file cache, so the host has a dataset as long as one of its files is cached.
 */
import { hash } from 'node:crypto'
import { mkdir, readdir, readFile, rm, stat } from 'node:fs/promises'
import { join } from 'node:path'
import * as z from 'zod'
import { unlessMissing } from '../../core/disk/missing.ts'
import { replaceFile } from '../../core/disk/replace-file.ts'
import { Count } from '../../core/schema.ts'
import type { SnapshotStore } from './snapshot-store.ts'
import type { DatasetSnapshot } from './wire.ts'

/** The host's copy of one version of a dataset. */
export const HostCopySchema = z.object({
  fromAt: Count,
  isDeletionRequested: z.boolean(),
  /** When the host first noticed that it has none of the files. */
  goneAt: Count.optional(),
  /** The API paths of the jobs and workloads that need it, or at least one of its files. */
  owners: z.array(z.string())
})
export type HostCopy = z.infer<typeof HostCopySchema>

interface UploadRecord extends Omit<HostCopy, 'owners'> {
  files: ReturnType<SnapshotStore['pendingFilesOf']>
}

export class DatasetUploads {
  readonly #store: SnapshotStore

  constructor(store: SnapshotStore) {
    this.#store = store
  }

  /** Call it after the snapshots were claimed, and before their files arrive. */
  async record(datasets: readonly DatasetSnapshot[], now = Date.now()): Promise<void> {
    for (const { name, snapshot } of datasets) {
      const file = join(this.#folderOf(name), `${snapshot}.json`)
      const files = this.#store.pendingFilesOf(snapshot)
      const { fromAt = now } = (await readRecord(file)) ?? {}
      await mkdir(this.#folderOf(name), { recursive: true })
      await replaceFile(file, JSON.stringify({ fromAt, isDeletionRequested: false, files } satisfies UploadRecord))
    }
  }

  /**
   * Describes the copies, and deletes those that were asked for and that no work needs. Sweep the store first.
   * @param isDeletionRequested asks for the deletion of all copies
   */
  async review(name: string, isDeletionRequested: boolean, now = Date.now()): Promise<HostCopy[]> {
    const names = (await readdir(this.#folderOf(name)).catch(unlessMissing)) ?? []
    const copies: HostCopy[] = []
    for (const fileName of names.filter((each) => each.endsWith('.json'))) {
      const file = join(this.#folderOf(name), fileName)
      const record = (await readRecord(file)) as UploadRecord
      const before = JSON.stringify(record)
      record.isDeletionRequested ||= isDeletionRequested
      // A claimed snapshot may still be uploading.
      const isClaimed = this.#store.claimsOf(fileName.slice(0, -'.json'.length)).length > 0
      const [kept] = isClaimed ? record.files.map(({ path }) => path) : await this.#keptPaths(record)
      record.goneAt = kept === undefined ? (record.goneAt ?? now) : undefined
      if (JSON.stringify(record) !== before) await replaceFile(file, JSON.stringify(record))
      const { files: _, ...copy } = record
      copies.push({ ...copy, owners: kept === undefined ? [] : this.#store.ownersOfFile(kept) })
    }
    return copies
  }

  /** Carries out a requested deletion, which spares the files of other snapshots, and lists what remains. */
  async #keptPaths({ files, isDeletionRequested }: UploadRecord): Promise<string[]> {
    const kept: string[] = []
    for (const { path, cached } of files) {
      const file = join(this.#store.root, cached)
      const { nlink = 0 } = (await stat(file).catch(unlessMissing)) ?? {}
      if (nlink === 1 && isDeletionRequested) await rm(file, { force: true })
      else if (nlink > 0) kept.push(path)
    }
    return kept
  }

  #folderOf(name: string): string {
    return join(this.#store.root, 'datasets', hash('sha256', name).slice(0, 32))
  }
}

async function readRecord(file: string): Promise<UploadRecord | undefined> {
  const text = await readFile(file, 'utf8').catch(unlessMissing)
  return text === undefined ? undefined : (JSON.parse(text) as UploadRecord)
}
