/**
 * How members get the lock file of a job's environment. The lead makes it, and may still be resolving the packages when
 * they ask.
 */
import { within } from '../../core/waiting.ts'
import { askUntilReady } from './ask.ts'
import { isTransient, TransferError, TransferErrorCode } from './errors.ts'

/** How long the lead holds a request open. This is shorter than the silence after which the client gives up. */
const ANSWER_WITHIN_MS = 10_000

/** The lead's answer. Throws `gone` if there is no lock yet, `failed` if there will be none. */
export async function lockAnswer(making: Promise<string> | undefined): Promise<{ lock: string }> {
  const lock = await within(ANSWER_WITHIN_MS, Promise.resolve(making)).catch((cause: unknown) => {
    throw new TransferError(TransferErrorCode.failed, (cause as Error).message, { cause })
  })
  if (lock === undefined) throw new TransferError(TransferErrorCode.gone, 'there is no lock yet')
  return { lock }
}

/** Asks the lead until it has the lock. Rejects with `failed`, or the signal's reason. */
export async function askLock(ask: () => Promise<unknown>, signal: AbortSignal): Promise<string> {
  // After a refusal the lead is asked again too: the Commit may not have arrived there yet.
  const isLater = (error: unknown): boolean =>
    !(error instanceof TransferError) || error.code === TransferErrorCode.refused || isTransient(error)
  const { lock } = (await askUntilReady(ask, isLater, signal)) as { lock?: unknown }
  if (typeof lock === 'string') return lock
  throw new TransferError(TransferErrorCode.badRequest, 'the answer is not a lock file')
}
