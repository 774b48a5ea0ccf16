/** Finds out which members of a job have wheel files for its environment. */
import type { Digest, PeerId } from '../../../protocol/messages/messages.ts'
import { BlobError, BlobErrorCode } from '../blob/errors.ts'
import type { BlobSource } from '../blob/source.ts'

/** A member that does not respond within this time is assumed to have no wheels. */
const RESPONSE_TIMEOUT_MS = 5_000

/** Returns the members that have each of these wheels. Closes the sources. Rejects only with the signal's reason. */
export async function findWheels(
  sources: readonly BlobSource[],
  wheels: readonly Digest[],
  signal: AbortSignal
): Promise<Map<Digest, PeerId[]>> {
  const holders = new Map<Digest, PeerId[]>()
  const querySignal = AbortSignal.any([signal, AbortSignal.timeout(RESPONSE_TIMEOUT_MS)])
  const query = async (source: BlobSource): Promise<void> => {
    try {
      for (const wheel of wheels)
        if (await hasBlob(source, wheel, querySignal)) holders.set(wheel, [...(holders.get(wheel) ?? []), source.id])
    } catch {
      // The wheels come from the other members, or from the package index.
    } finally {
      source.close?.()
    }
  }
  await Promise.all(sources.map(query))
  signal.throwIfAborted()
  return holders
}

async function hasBlob(source: BlobSource, address: Digest, signal: AbortSignal): Promise<boolean> {
  try {
    await source.have(address, signal)
    return true
  } catch (error) {
    if (error instanceof BlobError && error.code === BlobErrorCode.gone) return false
    throw error
  }
}
