/** Fetches a manifest by its digest from the first source that has it. */
import { setTimeout as delay } from 'node:timers/promises'
import type { Digest } from '../../../protocol/messages/messages.ts'
import { BlobError, BlobErrorCode, isTransient, sourceError } from './errors.ts'
import { type Manifest, decodeBlobManifest } from './manifest.ts'
import type { BlobSource } from './source.ts'

/** The maximum number of rounds over the sources, and the initial delay of the exponential backoff between them. */
const MAX_ROUNDS = 5
const RETRY_MS = 200

/**
 * Tries the sources in order, and retries those with transient errors. Rejects with the errors of all sources, or the
 * signal's reason.
 */
export async function fetchManifest(
  address: Digest,
  sources: readonly BlobSource[],
  signal: AbortSignal
): Promise<Manifest> {
  return await trySources(`the manifest ${address}`, sources, signal, async (source) => {
    try {
      return decodeBlobManifest(await source.manifest(address, signal), address)
    } catch (cause) {
      const { code, message } = sourceError(cause, source.id, signal) as BlobError
      throw new BlobError(code, message.includes(source.id) ? message : `${source.id}: ${message}`, { cause })
    }
  })
}

/**
 * Calls `request` for each source in turn until one succeeds. A source is not retried after a permanent error. Any
 * error other than a `BlobError` is rethrown immediately.
 * @param request receives the source and all remaining sources
 * @param description names the requested item in the error if there is no source
 */
export async function trySources<T>(
  description: string,
  sources: readonly BlobSource[],
  signal: AbortSignal,
  request: (source: BlobSource, remainingSources: readonly BlobSource[]) => Promise<T>
): Promise<T> {
  const errorsBySource = new Map<string, BlobError>()
  let remainingSources = [...sources]
  for (let round = 0; remainingSources.length > 0 && round < MAX_ROUNDS; round++) {
    if (round > 0) await delay(RETRY_MS * 2 ** (round - 1), undefined, { signal })
    for (const source of remainingSources) {
      signal.throwIfAborted()
      try {
        return await request(source, remainingSources)
      } catch (error) {
        signal.throwIfAborted()
        // If the local disk is full, another source would not help.
        const isLocal = ['disk-full', 'cache-full'].includes((error as BlobError).code)
        if (!(error instanceof BlobError) || isLocal) throw error
        errorsBySource.set(source.id, error)
        if (!isTransient(error)) remainingSources = remainingSources.filter((each) => each !== source)
      }
    }
  }
  const [first] = errorsBySource.values()
  if (first === undefined) throw new BlobError(BlobErrorCode.unavailable, `there is no source for ${description}`)
  const messages = new Set([...errorsBySource.values()].map(({ message }) => message))
  throw new BlobError(first.code, [...messages].join('; '), { cause: first })
}
