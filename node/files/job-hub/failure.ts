/** Which failures of a job's hub are retried, and how they are explained. */
import { setTimeout as delay } from 'node:timers/promises'
import { SwarmError } from '../../../protocol/errors.ts'
import { ModelError, ModelErrorCode } from '../models/errors.ts'

const FIRST_PAUSE_MS = 250
const MAX_PAUSE_MS = 10_000

/** Another try would not help. The message has the next step. */
export class HubFailure extends SwarmError {
  constructor(message: string) {
    super('HubFailure', 'ERR_JOB_HUB', message)
  }
}

/** The `X-Error-Code` of a hub that lacks or hides what was asked for. Undefined for all other failures. */
export function refusalCode(error: unknown): string | undefined {
  if (!(error instanceof ModelError) || error.code !== ModelErrorCode.unknown) return undefined
  return error.cause === 'GatedRepo' || error.cause === 'RevisionNotFound' ? error.cause : 'RepoNotFound'
}

/** The reason and the next step, for the job's requester. */
export function explain(error: unknown, repository: string): string {
  const { message, cause } = error as Error
  if (error instanceof HubFailure) return message
  const login = `log in with \`hf auth login\` and add \`--data NAME=hf:${repository}\``
  switch (refusalCode(error)) {
    case 'GatedRepo':
      return `it is gated: accept its terms, then ${login}`
    case 'RevisionNotFound':
      return 'it has no such branch, tag or commit: check the revision'
    case 'RepoNotFound':
      return `the provider's hub does not have it: check the name, or if it is private, ${login}`
    default: {
      // The advice in a ModelError is meant for the node's owner.
      const reason = error instanceof ModelError && cause instanceof Error ? cause.message : message
      return `the hub failed; run the job again, or pass a local copy with \`--data\` (${reason})`
    }
  }
}

export interface Patience {
  signal: AbortSignal
  /** For how long failures are retried without progress. */
  patienceMs: number
}

export async function retrying<T>(
  { signal, patienceMs }: Patience,
  work: () => Promise<T>,
  progress: () => number = () => 0
): Promise<T> {
  let best = progress()
  let sinceMs = performance.now()
  for (let pauseMs = FIRST_PAUSE_MS; ; pauseMs = Math.min(MAX_PAUSE_MS, 2 * pauseMs)) {
    try {
      return await work()
    } catch (error) {
      if (progress() > best) [best, sinceMs] = [progress(), performance.now()]
      const isFinal = error instanceof HubFailure || refusalCode(error) !== undefined
      if (isFinal || performance.now() - sinceMs >= patienceMs) throw error
    }
    await delay(pauseMs, undefined, { signal })
  }
}
