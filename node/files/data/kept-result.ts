/** A job result that remains stored on its provider, because a later job needs it. */
import { chmodSync, utimesSync } from 'node:fs'
import { rm, symlink } from 'node:fs/promises'
import { join } from 'node:path'
import { type Manifest, secondsOf } from '../blob/manifest.ts'
import * as z from 'zod'
import type { Digest } from '../../../protocol/messages/messages.ts'
import { DIGEST_PATTERN } from '../../../protocol/messages/shape.ts'
import { createAdaptiveFileCall } from '../../core/disk/file-calls.ts'
import { linkOrCopy } from '../../core/disk/hard-link.ts'
import { asDiskError } from '../blob/file-io.ts'
import { CachedBlob } from '../blob/cached-blob.ts'
import { BlobError, BlobErrorCode } from '../blob/errors.ts'
import { fetchManifest } from '../blob/fetch-manifest.ts'
import { fetchBlob } from '../blob/fetch.ts'
import type { BlobSource } from '../blob/source.ts'
import { checkPaths } from './scan.ts'
import { createTree, ifSupported } from './set-tree.ts'

/** The timeout for fetching a result's manifest from its provider, and how long a busy provider is asked again. */
const MANIFEST_TIMEOUT_MS = 20_000
const BUSY_TIMEOUT_MS = 300_000

const COUNT = z.int().min(0)
const KEPT_RESULT_SCHEMA = z.object({
  /** Identifies the manifest. Anyone who knows its digest may fetch the files from the provider. */
  manifest: z.object({ sha256: z.string().regex(DIGEST_PATTERN), sizeBytes: COUNT }),
  /** The total size of the files. */
  sizeBytes: COUNT,
  /** The expiry time, in epoch ms. */
  untilAt: COUNT,
  /** The provider's network addresses. */
  addrs: z.array(z.string().max(512)).max(64)
})
export type KeptResult = z.infer<typeof KEPT_RESULT_SCHEMA>

/** Parses a provider's response. Returns undefined if it is not a valid `KeptResult`. */
export function parseKeptResult(value: unknown): KeptResult | undefined {
  return KEPT_RESULT_SCHEMA.safeParse(value).data
}

/** Whether a provider was reached, but refused or reset the stream. That says nothing about the results it stores. */
export function isHolderBusy(error: unknown): boolean {
  return error instanceof BlobError && (error.code === BlobErrorCode.busy || error.code === BlobErrorCode.cut)
}

/** @param isOnlyCopy whether it is worth waiting for a busy provider */
export async function fetchKeptManifest(
  address: Digest,
  source: BlobSource,
  isOnlyCopy: boolean,
  signal = new AbortController().signal
): Promise<Manifest> {
  const deadlineMonoMs = performance.now() + (isOnlyCopy ? BUSY_TIMEOUT_MS : 0)
  for (;;) {
    try {
      return await fetchManifest(address, [source], AbortSignal.any([signal, AbortSignal.timeout(MANIFEST_TIMEOUT_MS)]))
    } catch (error) {
      if (!isHolderBusy(error) || performance.now() >= deadlineMonoMs) throw error
    }
  }
}

/**
 * Downloads a result from the provider that stores it.
 * @param folder must not exist yet. On failure, it may contain a partial result
 */
export async function fetchResult(
  { manifest }: Pick<KeptResult, 'manifest'>,
  source: BlobSource,
  folder: string,
  signal: AbortSignal
): Promise<void> {
  const downloadDir = `${folder}.chunks`
  try {
    const resultManifest = await fetchManifest(manifest.sha256, [source], signal)
    checkPaths(resultManifest)
    const blob = await CachedBlob.create(downloadDir, resultManifest)
    try {
      await fetchBlob({ manifest: resultManifest, sources: [source], into: blob, signal }).done
      const fsCall = createAdaptiveFileCall()
      const addFile = async (file: number, to: string): Promise<void> => {
        const { mode = 0o644, mtimeUs } = resultManifest.files[file]!
        await linkOrCopy(blob.filePath(file), to, fsCall).catch(asDiskError)
        ifSupported(() => chmodSync(to, (mode & 0o755) | 0o400))
        if (mtimeUs !== undefined) ifSupported(() => utimesSync(to, secondsOf(mtimeUs), secondsOf(mtimeUs)))
      }
      const hasLinks = await symlink('.', join(downloadDir, 'probe')).then(
        () => true,
        () => false
      )
      await createTree(folder, resultManifest, { addFile, keepsModes: true, hasLinks, signal })
    } finally {
      await blob.close()
    }
  } finally {
    source.close?.()
    await rm(downloadDir, { recursive: true, force: true })
  }
}
