/**
 * Finds cached blobs that share files. It reads only their manifests or fingerprints, because loading a blob may
 * verify all of its bytes.
 */
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import type { Digest } from '../../../protocol/messages/messages.ts'
import { replaceFile } from '../../core/disk/replace-file.ts'
import { fileContentKey } from './cached-blob.ts'
import { decodeBlobManifest, type Manifest } from './manifest.ts'

const FINGERPRINTS_FILE = 'fingerprints'
const FINGERPRINT_BYTES = 6
/** The cache has the fingerprints of smaller blobs in memory. Each step of a pipeline adds such a blob. */
const MIN_FILES = 100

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

/**
 * A few bytes of each file's digest. A new blob is compared with the others by these, since decoding all their manifests
 * can take longer than its download. The objects of a store have no digest, and share one fingerprint.
 */
export function fingerprintsOf(manifest: Manifest): Set<number> {
  const fingerprints = new Set<number>()
  for (const [file, { sizeBytes, object }] of manifest.files.entries()) {
    if (object !== undefined) fingerprints.add(0)
    else if (sizeBytes > 0)
      fingerprints.add(Number.parseInt(fileContentKey(manifest, file).slice(0, 2 * FINGERPRINT_BYTES), 16))
  }
  return fingerprints
}

export function ifFew(fingerprints: ReadonlySet<number>): number[] | undefined {
  return fingerprints.size < MIN_FILES ? [...fingerprints] : undefined
}

/** Never rejects: a blob without them is compared file by file. */
export async function saveFingerprints(folder: string, fingerprints: ReadonlySet<number>): Promise<void> {
  if (ifFew(fingerprints) !== undefined) return
  const bytes = Buffer.alloc(fingerprints.size * FINGERPRINT_BYTES)
  let at = 0
  for (const fingerprint of fingerprints) at = bytes.writeUIntBE(fingerprint, at, FINGERPRINT_BYTES)
  await replaceFile(join(folder, FINGERPRINTS_FILE), bytes, { isDurable: false }).catch(() => {})
}

/** False only if the blob in `folder` has none of these files. */
export async function mayShareFiles(folder: string, fingerprints: ReadonlySet<number>): Promise<boolean> {
  const saved = await readFile(join(folder, FINGERPRINTS_FILE)).catch(() => Buffer.alloc(0))
  for (let at = 0; at + FINGERPRINT_BYTES <= saved.length; at += FINGERPRINT_BYTES)
    if (fingerprints.has(saved.readUIntBE(at, FINGERPRINT_BYTES))) return true
  return saved.length === 0
}
