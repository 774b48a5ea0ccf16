/**
 * Finds cached blobs that share files. It reads only their manifests, because loading a blob may verify all of its
 * bytes.
 */
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import type { Digest } from '../../../protocol/messages/messages.ts'
import { fileContentKey } from './cached-blob.ts'
import { decodeBlobManifest } from './manifest.ts'

/** @param folders the folder of every cached blob, keyed by digest */
export async function findOverlappingBlobs(digest: Digest, folders: ReadonlyMap<Digest, string>): Promise<Digest[]> {
  const folder = folders.get(digest)
  if (folder === undefined) return []
  const contentIds = new Set(await readContentIds(folder, digest))
  const matches: Digest[] = []
  for (const [other, otherFolder] of folders)
    if (other !== digest && (await readContentIds(otherFolder, other)).some((content) => contentIds.has(content)))
      matches.push(other)
  return matches
}

async function readContentIds(folder: string, digest: Digest): Promise<string[]> {
  try {
    const manifest = decodeBlobManifest(await readFile(join(folder, 'manifest')), digest)
    return manifest.files.flatMap(({ sizeBytes }, file) => (sizeBytes > 0 ? [fileContentKey(manifest, file)] : []))
  } catch (cause) {
    // The blob was evicted in the meantime.
    if ((cause as NodeJS.ErrnoException).code === 'ENOENT') return []
    const reason = `cannot read the manifest in ${folder} (${(cause as Error).message})`
    throw new Error(`${reason}: remove that directory and restart the node, so that deletions can finish`, { cause })
  }
}
