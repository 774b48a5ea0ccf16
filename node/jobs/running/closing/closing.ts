/**
 * Graceful shutdown: ends leases, hands over results, flushes messages and closes all parts. Each step has a timeout.
 */
import { NodeError, NodeErrorCode } from '../../../core/errors.ts'
import { handover, type HandoverParts } from './handover.ts'
import type { NodeParts } from '../parts.ts'
import { within } from '../../../core/waiting.ts'

/** How long a stopping node waits for its leases to end, on top of the programs' grace period. */
const END_LEASES_MS = 15_000
/** The longest grace period during a shutdown. Programs that are still running after it are killed. */
const MAX_SHUTDOWN_GRACE_MS = 60_000
/** How long a stopping node waits for its last messages to be sent. */
const FLUSH_MS = 2000
/** The timeout for closing all parts. Libp2p alone may take 10 s of it. */
const TEARDOWN_MS = 25_000

type ClosingParts = HandoverParts &
  Pick<NodeParts, 'waiters' | 'teardown' | 'failed'> &
  Partial<Pick<NodeParts, 'wallet'>>

/**
 * Waits until the work of this node's leases has ended, lets peers fetch what only this node has, and closes all parts.
 * If its journal cannot be written, for example because the disk is full, it closes at once.
 * @param ended resolves when no lease is left
 * @param deadlineMono returns the shutdown deadline on the monotonic clock, if there is one
 * @throws the first failure, after everything has closed
 */
export async function closeInOrder(
  parts: ClosingParts,
  ended: Promise<void>,
  deadlineMono?: () => number | undefined
): Promise<void> {
  const { interpreter, waiters } = parts
  const failure = new AbortController()
  const failed = parts.failed.catch((error: unknown) => {
    failure.abort(error)
    throw error
  })
  const finish = async (): Promise<void> => {
    // Race with `failed`, so that the timer does not keep the process alive after a failure.
    await within(END_LEASES_MS + MAX_SHUTDOWN_GRACE_MS, Promise.race([ended, failed]))
    await handover(parts, failure.signal, deadlineMono)
    await within(FLUSH_MS, interpreter.flushed())
    await parts.wallet?.claimBeforeStop()
  }
  const error = await Promise.race([finish(), failed]).then(
    () => undefined,
    (thrown: unknown) => thrown
  )
  waiters.close(new NodeError(NodeErrorCode.stopping, 'this node is stopping'))
  await closeParts(parts, error)
  if (error !== undefined) throw error as Error
}

/** Closes all parts, with a timeout. If a failure caused the shutdown, it is logged first. */
export async function closeParts({ events, teardown }: ClosingParts, failure?: unknown): Promise<void> {
  if (failure !== undefined) events.emit({ event: 'node:failed', reason: (failure as Error).message })
  const timeoutError = new NodeError(
    NodeErrorCode.failed,
    `the node did not shut down within ${TEARDOWN_MS / 1000} s; what is left of its jobs is removed at the next start`
  )
  const timer = Promise.withResolvers<never>()
  const timeout = setTimeout(() => timer.reject(timeoutError), TEARDOWN_MS)
  await Promise.race([teardown(), timer.promise]).finally(() => clearTimeout(timeout))
}
