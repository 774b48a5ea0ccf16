/**
 * How members get the lock file of a job's environment. The lead generates it, and may still be resolving the packages
 * when a request arrives.
 */
import { within } from '../../core/waiting.ts'
import { pollUntilReady } from './ask.ts'
import { isTransient, TransferError, TransferErrorCode } from './errors.ts'

/** How long the lead holds a request open. Shorter than the client's idle timeout. */
const LONG_POLL_MS = 10_000

/**
 * Builds the lead's response. Throws a `TransferError` with the code `gone` if there is no lock file yet, or `failed`
 * if there will be none.
 */
export async function lockResponse(pendingLock: Promise<string> | undefined): Promise<{ lock: string }> {
  const lock = await within(LONG_POLL_MS, Promise.resolve(pendingLock)).catch((cause: unknown) => {
    throw new TransferError(TransferErrorCode.failed, (cause as Error).message, { cause })
  })
  if (lock === undefined) throw new TransferError(TransferErrorCode.gone, 'there is no lock yet')
  return { lock }
}

/** Retries the request until the lead has the lock. Rejects with `failed`, or the signal's reason. */
export async function requestLockFile(sendRequest: () => Promise<unknown>, signal: AbortSignal): Promise<string> {
  // Retry after a refusal too: the lead may not have received the requester's Commit message yet, which lists the
  // members.
  const shouldRetry = (error: unknown): boolean =>
    !(error instanceof TransferError) || error.code === TransferErrorCode.refused || isTransient(error)
  const { lock } = (await pollUntilReady(sendRequest, shouldRetry, signal)) as { lock?: unknown }
  if (typeof lock === 'string') return lock
  throw new TransferError(TransferErrorCode.badRequest, 'the answer is not a lock file')
}
