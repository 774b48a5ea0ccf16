/** Decides whether a trial should start on a slow provider, or wait for a quick one that works on another trial. */

/** A provider's capacity for one trial at a time. */
export interface Place {
  /** 0 if it is free now. */
  freeInMs: number
  /** How long a trial will probably take there. */
  trialMs: number
}

/**
 * How many trials to start now, if each of the `left` trials goes where it would finish soonest. Near the end, a slow
 * place stays idle if faster ones can finish all remaining trials before it finishes one.
 */
export function startsNow(places: readonly Place[], left: number): number {
  return places.filter(({ freeInMs, trialMs }, at) => freeInMs === 0 && doneElsewhere(places, at, trialMs) < left)
    .length
}

/** How many trials the other places can finish before this one finishes its first. Ties go to the lower index. */
function doneElsewhere(places: readonly Place[], self: number, untilMs: number): number {
  return places.reduce((sum, { freeInMs, trialMs }, at) => {
    const trials = (untilMs - freeInMs) / trialMs
    return at === self ? sum : sum + Math.max(0, at < self ? Math.floor(trials) : Math.ceil(trials) - 1)
  }, 0)
}
