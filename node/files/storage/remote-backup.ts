/** Gives a requester single objects of the backup that a job's providers hold. */
import { rm } from 'node:fs/promises'
import type { JobId, PeerId } from '../../../protocol/messages/messages.ts'
import { TransferError, TransferErrorCode } from '../transfer/errors.ts'
import { type BackupObjects, objectsOf } from './backup-list.ts'
import { DiskStore } from './disk-store.ts'
import type { StorageService } from './service.ts'

export interface BackupAddress {
  self: PeerId
  job: JobId
  attempt: number
  holder: PeerId
  /** A directory for downloads, which is removed afterwards. */
  tempDir: string
  maxBytes: number
  signal: AbortSignal
}

/** Resolves with undefined if the holder has no backup. */
export async function withBackup<T>(
  saved: Pick<StorageService, 'stores' | 'source'>,
  { self, job, attempt, holder, tempDir, maxBytes, signal }: BackupAddress,
  use: (objects: BackupObjects) => Promise<T>
): Promise<T | undefined> {
  if (holder === self) return await saved.stores.withStore(job, async (store) => await use(objectsOf(store)))
  const source = saved.source(self, job, attempt)
  const index = await source.index(holder, signal).catch((error: unknown) => {
    if (error instanceof TransferError && error.code === TransferErrorCode.refused) return undefined
    throw error
  })
  if (index === undefined) return undefined
  const entries = new Map(index.entries.map((entry) => [entry.key, entry]))
  const downloads = await DiskStore.open(tempDir)
  try {
    return await use({
      sizeOf: (key) => entries.get(key)?.sizeBytes,
      async fetch(key) {
        const { sha256 = '', sizeBytes } = entries.get(key) ?? {}
        if (!downloads.has(sha256))
          await downloads.receive(await source.object(holder, sha256, signal), maxBytes, { sizeBytes, sha256 })
        return downloads.path(sha256)
      }
    })
  } finally {
    await downloads.close()
    await rm(tempDir, { recursive: true, force: true })
  }
}
