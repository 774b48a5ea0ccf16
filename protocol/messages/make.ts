/** Constructors that fill in the defaults of refusals and outcomes. */
import {
  type EndCause,
  type AttemptRef,
  type Outcome,
  type PeerId,
  type Refusal,
  type Reason,
  RefusalCode
} from './messages.ts'

/** Why a request is refused. `final` defaults to true, which means that retrying is pointless. */
export type RefusalReason = Pick<Refusal, 'code' | 'closure'> &
  Partial<Pick<Refusal, 'field' | 'asked' | 'have' | 'retryAfterMs' | 'final' | 'line' | 'queue' | 'price'>>

export function refusal(of: Refusal['of'], { job, attempt }: AttemptRef, reason: RefusalReason): Refusal {
  return { type: 'refusal', job, attempt, of, field: '', asked: '', have: '', retryAfterMs: 0, final: true, ...reason }
}

/** An update can take days, and nobody announces it. */
const OUTDATED_RETRY_MS = 15_000

/**
 * Refuses a request between two releases that do not work together. The closure makes a queued job wait for the update.
 * Every release must be able to read this message.
 */
export function outdatedRefusal(of: Refusal['of'], about: AttemptRef & Pick<Refusal, 'asked' | 'have'>): Refusal {
  const { asked, have } = about
  return refusal(of, about, {
    code: RefusalCode.outdated,
    field: 'swarm',
    asked,
    have,
    retryAfterMs: OUTDATED_RETRY_MS,
    closure: { isPaused: true }
  })
}

/** An outcome that does not come from the program's exit. */
export function outcomeOf(cause: EndCause, why: string | Reason, peer: PeerId = '', lastLines: string[] = []): Outcome {
  return { cause, exitCode: 0, signal: '', peer, ...reasonFrom(why), lastLines }
}

/** Copies only the reason from an outcome, a loss or a report. A plain sentence has no code. */
export function reasonFrom(why: string | Reason): Reason {
  if (typeof why === 'string') return { detail: why }
  return { ...briefReason(why), ...(why.diagnosis && { diagnosis: why.diagnosis }) }
}

/** The sentence and the code alone, for events and losses. */
export function briefReason({ detail, reasonCode }: Reason): Omit<Reason, 'diagnosis'> {
  return { detail, ...(reasonCode !== undefined && { reasonCode }) }
}
