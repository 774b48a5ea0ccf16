/** Small checkpoints for tests. Each file contains its own name. */
import { hash } from 'node:crypto'
import { Readable } from 'node:stream'
import type { ExecutionContext } from 'ava'
import { scratch } from '../data/_sets.ts'
import { DiskStore } from './disk-store.ts'
import type { StorageEntry } from './entry.ts'

export const FOLDER: StorageEntry = { key: 'folder/', sha256: '', sizeBytes: 0, at: 0 }

export function entryOf(key: string): StorageEntry {
  return { key, sha256: hash('sha256', key), sizeBytes: key.length, at: 0 }
}

export async function emptyStore(t: ExecutionContext): Promise<DiskStore> {
  const store = await DiskStore.open(await scratch(t))
  t.teardown(async () => await store.close())
  return store
}

export async function save(store: DiskStore, key: string): Promise<void> {
  const received = await store.receive(Readable.from([Buffer.from(key)]), Infinity)
  await store.apply({ op: 'put', entry: entryOf(key) })
  await received.release()
}
