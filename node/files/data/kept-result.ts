/** A result that stays with its provider, because a later job needs it. */
import { mkdir, rm } from 'node:fs/promises'
import { join } from 'node:path'
import * as z from 'zod'
import { DIGEST_PATTERN } from '../../../protocol/messages/shape.ts'
import { CachedBlob } from '../blob/cached-blob.ts'
import { fetchManifest } from '../blob/fetch-manifest.ts'
import { fetchBlob } from '../blob/fetch.ts'
import type { BlobSource } from '../blob/source.ts'
import { checkPaths } from './scan.ts'

export const MAX_NOTE_LENGTH = 1000

const COUNT = z.int().min(0)
const KEPT = z.object({
  /** The list of its files. Whoever knows its digest may fetch them from the provider. */
  manifest: z.object({ sha256: z.string().regex(DIGEST_PATTERN), sizeBytes: COUNT }),
  /** The size of its files. */
  sizeBytes: COUNT,
  /** Until when it is kept, wall clock in ms. */
  untilAt: COUNT,
  /** Where its provider can be reached. */
  addrs: z.array(z.string().max(512)).max(64),
  /** What its list cannot hold, see `leftOutOfResult`. Providers of 0.3.0 do not say. */
  leftOut: z.array(z.string().max(MAX_NOTE_LENGTH)).max(8).optional()
})
export type KeptResult = z.infer<typeof KEPT>

/** Reads what a provider has answered. Undefined if that is no description of a result. */
export function checkKept(value: unknown): KeptResult | undefined {
  return KEPT.safeParse(value).data
}

/**
 * Brings a result that its provider keeps into a folder of this machine.
 * @param folder does not exist yet. If this rejects, a part of the result may be there
 */
export async function fetchResult(
  { manifest }: Pick<KeptResult, 'manifest'>,
  source: BlobSource,
  folder: string,
  signal: AbortSignal
): Promise<void> {
  const arriving = `${folder}.chunks`
  try {
    const sealed = await fetchManifest(manifest.sha256, [source], signal)
    checkPaths(sealed)
    const blob = await CachedBlob.create(arriving, sealed)
    try {
      await fetchBlob({ manifest: sealed, sources: [source], into: blob, signal }).done
      await mkdir(folder, { recursive: true })
      for (const [file, { path }] of sealed.files.entries()) await blob.linkFile(file, join(folder, path))
    } finally {
      await blob.close()
    }
  } finally {
    source.close?.()
    await rm(arriving, { recursive: true, force: true })
  }
}
