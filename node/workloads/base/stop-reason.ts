/** The stored reason of a study or a map that its user has stopped. */
export const STOP_REQUESTED = 'asked for'

/** Why a workload ended. Empty after a requested stop, which its state already explains. */
export function unexpectedReason({ reason }: { reason: string }): string {
  return reason === STOP_REQUESTED ? '' : reason
}
