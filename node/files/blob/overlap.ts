/** Finds cached blobs with files in common, from their manifests alone: loading a blob may verify all of its bytes. */
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import type { Digest } from '../../../protocol/messages/messages.ts'
import { contentOf } from './cached-blob.ts'
import { openManifest } from './manifest.ts'

/** @param folders of all cached blobs */
export async function overlapping(digest: Digest, folders: ReadonlyMap<Digest, string>): Promise<Digest[]> {
  const folder = folders.get(digest)
  if (folder === undefined) return []
  const own = new Set(await contentsIn(folder, digest))
  const found: Digest[] = []
  for (const [other, at] of folders)
    if (other !== digest && (await contentsIn(at, other)).some((content) => own.has(content))) found.push(other)
  return found
}

async function contentsIn(folder: string, digest: Digest): Promise<string[]> {
  try {
    const manifest = openManifest(await readFile(join(folder, 'manifest')), digest)
    return manifest.files.flatMap(({ sizeBytes }, file) => (sizeBytes > 0 ? [contentOf(manifest, file)] : []))
  } catch (cause) {
    // It was evicted meanwhile.
    if ((cause as NodeJS.ErrnoException).code === 'ENOENT') return []
    const why = `cannot read the manifest in ${folder} (${(cause as Error).message})`
    throw new Error(`${why}: remove that directory and restart the node, so that deletions can finish`, { cause })
  }
}
