/**
 * Asynchronous successive halving (Li et al., MLSys 2020), in the form that stops trials: a trial that reaches a rung
 * continues only if it is among the best 1/eta of those that have reached it so far. Rungs are steps that the program
 * reports and not seconds, so that a trial on a slow GPU is not at a disadvantage.
 */

/**
 * `grace`: the step of the first rung. `max`: the step at which a trial is complete. Each rung is `eta` times the one
 * before.
 */
export interface AshaOptions {
  grace: number
  max: number
  eta: number
}

/** Whether small or large values of the metric are better. */
export type Mode = 'min' | 'max'

/** Whether a trial continues. */
export type Verdict = 'continue' | 'stop'

/** The steps of the rungs below `max`, ascending. */
export function rungsOf({ grace, max, eta }: AshaOptions): number[] {
  const rungs: number[] = []
  for (let rung = grace; rung < max; rung *= eta) rungs.push(rung)
  return rungs
}

/** Whether `one` is better than `other`. A value that is not finite is worse than any other. */
export function isBetter(mode: Mode, one: number, other: number): boolean {
  if (!Number.isFinite(one)) return false
  if (!Number.isFinite(other)) return true
  return mode === 'min' ? one < other : one > other
}

/**
 * Whether a trial continues after this value at a rung. Of n values including its own, the best n / eta continue,
 * rounded up. Rounding down would let only one of the first five trials continue, which gives worse results (`npm run
 * bench:tune`). Equal values continue together.
 * @param others values of the trials that reached this rung before
 */
export function judgeAtRung(eta: number, mode: Mode, value: number, others: readonly number[]): Verdict {
  if (!Number.isFinite(value)) return 'stop'
  const promotedCount = Math.ceil((others.length + 1) / eta)
  const ahead = others.filter((other) => isBetter(mode, other, value)).length
  return ahead < promotedCount ? 'continue' : 'stop'
}
