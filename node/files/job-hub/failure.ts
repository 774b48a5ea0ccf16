/** Retry policy and error messages for the job's hub proxy. */
import { setTimeout as delay } from 'node:timers/promises'
import { SwarmError } from '../../../protocol/errors.ts'
import { ModelError, ModelErrorCode } from '../models/errors.ts'

const INITIAL_BACKOFF_MS = 250
const MAX_BACKOFF_MS = 10_000

/** A permanent failure, which is not retried. The message says what to do. */
export class HubFailure extends SwarmError {
  constructor(message: string) {
    super('HubFailure', 'ERR_JOB_HUB', message)
  }
}

/** The `X-Error-Code` for a resource that the hub lacks or denies access to. Undefined for all other failures. */
export function refusalCode(error: unknown): string | undefined {
  if (!(error instanceof ModelError) || error.code !== ModelErrorCode.unknown) return undefined
  return error.cause === 'GatedRepo' || error.cause === 'RevisionNotFound' ? error.cause : 'RepoNotFound'
}

/** Returns the reason and advice for the job's requester. */
export function explainHubError(error: unknown, repository: string): string {
  const { message, cause } = error as Error
  if (error instanceof HubFailure) return message
  const loginAdvice = `log in with \`hf auth login\` and add \`--data NAME=hf:${repository}\``
  switch (refusalCode(error)) {
    case 'GatedRepo':
      return `it is gated: accept its terms, then ${loginAdvice}`
    case 'RevisionNotFound':
      return 'it has no such branch, tag or commit: check the revision'
    case 'RepoNotFound':
      return `the provider's hub does not have it: check the name, or if it is private, ${loginAdvice}`
    default: {
      // The advice in a ModelError is meant for the node's owner.
      const reason = error instanceof ModelError && cause instanceof Error ? cause.message : message
      return `the hub failed; run the job again, or pass a local copy with \`--data\` (${reason})`
    }
  }
}

export interface HubRetryOptions {
  signal: AbortSignal
  /** How long to keep retrying without progress. */
  patienceMs: number
}

export async function retrying<T>(
  { signal, patienceMs }: HubRetryOptions,
  work: () => Promise<T>,
  progress: () => number = () => 0
): Promise<T> {
  let lastProgress = progress()
  let lastProgressAtMs = performance.now()
  for (let backoffMs = INITIAL_BACKOFF_MS; ; backoffMs = Math.min(MAX_BACKOFF_MS, 2 * backoffMs)) {
    try {
      return await work()
    } catch (error) {
      if (progress() > lastProgress) [lastProgress, lastProgressAtMs] = [progress(), performance.now()]
      const isFinal = error instanceof HubFailure || refusalCode(error) !== undefined
      if (isFinal || performance.now() - lastProgressAtMs >= patienceMs) throw error
    }
    await delay(backoffMs, undefined, { signal })
  }
}
