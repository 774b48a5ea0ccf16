/** Fetches a manifest by its digest from the first source that has it. */
import { setTimeout as delay } from 'node:timers/promises'
import type { Digest } from '../../../protocol/messages/messages.ts'
import { BlobError, BlobErrorCode, isTransient, sourceError } from './errors.ts'
import { type Manifest, openManifest } from './manifest.ts'
import type { BlobSource } from './source.ts'

/** Rounds through the sources, and the pause after the first, which doubles. */
const MAX_ROUNDS = 5
const RETRY_MS = 200

/**
 * Asks one source after the other, and repeats those that may answer later. Rejects with the problems of all sources, or the
 * signal's reason.
 */
export async function fetchManifest(
  address: Digest,
  sources: readonly BlobSource[],
  signal: AbortSignal
): Promise<Manifest> {
  return await askUntilAnswered(`the manifest ${address}`, sources, signal, async (source) => {
    try {
      return openManifest(await source.manifest(address, signal), address)
    } catch (cause) {
      const { code, message } = sourceError(cause, source.id, signal) as BlobError
      throw new BlobError(code, message.includes(source.id) ? message : `${source.id}: ${message}`, { cause })
    }
  })
}

/**
 * Calls `ask` for one source after the other until one succeeds. After an error that is not transient, a source is not asked
 * again. Any error but a `BlobError` ends this at once.
 * @param ask gets the source, and all that are left
 * @param what is missing if there is no source
 */
export async function askUntilAnswered<T>(
  what: string,
  sources: readonly BlobSource[],
  signal: AbortSignal,
  ask: (source: BlobSource, left: readonly BlobSource[]) => Promise<T>
): Promise<T> {
  const problems = new Map<string, BlobError>()
  let left = [...sources]
  for (let round = 0; left.length > 0 && round < MAX_ROUNDS; round++) {
    if (round > 0) await delay(RETRY_MS * 2 ** (round - 1), undefined, { signal })
    for (const source of left) {
      signal.throwIfAborted()
      try {
        return await ask(source, left)
      } catch (error) {
        signal.throwIfAborted()
        // Where there is no room on this disk, another source would not help.
        const isLocal = ['disk-full', 'cache-full'].includes((error as BlobError).code)
        if (!(error instanceof BlobError) || isLocal) throw error
        problems.set(source.id, error)
        if (!isTransient(error)) left = left.filter((each) => each !== source)
      }
    }
  }
  const [first] = problems.values()
  if (first === undefined) throw new BlobError(BlobErrorCode.unavailable, `there is no source for ${what}`)
  const messages = new Set([...problems.values()].map(({ message }) => message))
  throw new BlobError(first.code, [...messages].join('; '), { cause: first })
}
