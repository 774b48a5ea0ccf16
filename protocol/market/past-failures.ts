/** Providers that failed a requester's earlier jobs are ranked last for some hours. */
import { EndCause, type PeerId, type Outcome } from '../messages/messages.ts'
import { isOwnerStop } from '../messages/owner-stop.ts'

/** When each provider was last at fault for the end of a job, by this peer's wall clock. */
export type PastFailures = Readonly<Record<PeerId, number>>

/** How long a failure counts. */
export const FAILURE_TTL_MS = 6 * 3_600_000

/** `driverLost` means that the job's lead was lost, and `preparing` that the provider failed to prepare the job. */
const PROVIDER_FAULTS: readonly EndCause[] = [
  EndCause.providerLost,
  EndCause.driverLost,
  EndCause.runtimeFailed,
  EndCause.preparing,
  EndCause.restarted
]

/** Whether this end is the fault of the provider that it names. */
export function isProviderFault(end: Pick<Outcome, 'cause' | 'reasonCode'>): boolean {
  return PROVIDER_FAULTS.includes(end.cause) && !isOwnerStop(end)
}

/** When each provider was last at fault for one of these ends of jobs and attempts. */
export function failuresIn(
  ends: ReadonlyArray<{ outcome: Pick<Outcome, 'peer' | 'cause' | 'reasonCode'> | undefined; at: number | undefined }>
): PastFailures {
  const failures: Record<PeerId, number> = {}
  for (const { outcome, at = 0 } of ends) {
    if (outcome === undefined || outcome.peer === '' || !isProviderFault(outcome)) continue
    failures[outcome.peer] = Math.max(failures[outcome.peer] ?? 0, at)
  }
  return failures
}

/** How long ago a provider failed a job. Undefined if it did not, or if the failure has expired. */
export function failedAgoMs(failures: PastFailures, peer: PeerId, wallMs: number): number | undefined {
  const at = failures[peer]
  // A clock that was set back must not make a failure last longer.
  return at === undefined || at > wallMs || wallMs - at >= FAILURE_TTL_MS ? undefined : wallMs - at
}

/** Moves providers that failed a job to the end, the latest failure last. All others keep their order. */
export function failedLast<T extends { peer: PeerId }>(
  ranked: readonly T[],
  failures: PastFailures,
  wallMs: number
): T[] {
  const failureAgeMs = ({ peer }: T): number => failedAgoMs(failures, peer, wallMs) ?? Infinity
  return ranked.toSorted((a, b) => (failureAgeMs(a) === failureAgeMs(b) ? 0 : failureAgeMs(b) - failureAgeMs(a)))
}
