/** Converts what the first releases stored for datasets and images. */
import { readdir, readFile, rename, rm } from 'node:fs/promises'
import { join } from 'node:path'
import { syncToDisk } from '../../core/disk/sync.ts'
import type { Migration } from './migration.ts'

const BARE_BLOB_PATTERN = /^[0-9a-f]{64}\.\d+$/
/** In place of the hash of a requester's ID. */
const UNKNOWN_REQUESTER = '0'.repeat(64)

/**
 * Up to 0.4.0, a blob's name did not show whose it is, so the cache deletes it. But a kept result may be the only copy.
 * It becomes private to nobody: whoever knows its digest can download it, and it lends no file to other blobs.
 */
export async function convertKeptResults({ dataDir, wallMs }: Pick<Migration, 'dataDir' | 'wallMs'>): Promise<void> {
  const dir = join(dataDir, 'blob-cache')
  const names = await readdir(dir).catch(() => [])
  for (const name of names.filter((each) => BARE_BLOB_PATTERN.test(each))) {
    const keptUntilAt = Number(await readFile(join(dir, name, 'kept-until'), 'utf8').catch(() => 0))
    if (keptUntilAt <= wallMs) continue
    await rename(join(dir, name), join(dir, name.replace('.', `-${UNKNOWN_REQUESTER}.`)))
    await syncToDisk(dir)
  }
}

/** 0.3.0 stored the secrets of credential helpers among its registry logins. The next command passes them again. */
export async function removeUnmarkedLogins({ dataDir }: Pick<Migration, 'dataDir'>): Promise<void> {
  await rm(join(dataDir, 'images', 'logins.json'), { force: true })
}
