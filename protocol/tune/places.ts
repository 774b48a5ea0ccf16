/** Decides whether a trial should start on a slow provider, or wait for a fast one that is running another trial. */

/** A slot on a provider, which runs one trial at a time. */
export interface TrialSlot {
  /** The time until the slot is free, or 0 if it is free now. */
  freeInMs: number
  /** The expected duration of a trial in this slot. */
  trialMs: number
}

/**
 * How many trials to start now, if each of the `remaining` trials goes where it would finish soonest. Near the end, a
 * slow slot stays idle if faster ones can finish all remaining trials before it finishes one.
 */
export function countTrialsToStart(slots: readonly TrialSlot[], remaining: number): number {
  return slots.filter(
    ({ freeInMs, trialMs }, index) => freeInMs === 0 && trialsDoneElsewhere(slots, index, trialMs) < remaining
  ).length
}

/** How many trials the other slots can finish before this one finishes its first. Ties go to the lower index. */
function trialsDoneElsewhere(slots: readonly TrialSlot[], ownIndex: number, untilMs: number): number {
  return slots.reduce((sum, { freeInMs, trialMs }, index) => {
    const trials = (untilMs - freeInMs) / trialMs
    return index === ownIndex ? sum : sum + Math.max(0, index < ownIndex ? Math.floor(trials) : Math.ceil(trials) - 1)
  }, 0)
}
