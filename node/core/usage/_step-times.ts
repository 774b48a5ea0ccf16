import type { StepTimes } from './step-times.ts'

/** For tests: a process after ten such steps, each of which sent 13 MB. */
export function stepTimesOf(computeMs: number, waitMs: number, over: Partial<StepTimes> = {}): StepTimes {
  const total = { steps: 10, computeMs: 10 * computeMs, waitMs: 10 * waitMs, sentBytes: 130e6 }
  return {
    rank: 0,
    world: 2,
    strategy: 'ddp',
    gradientBytes: 13e6,
    isStarting: false,
    total,
    recent: total,
    current: { steps: 0, computeMs: 0, waitMs: 0, sentBytes: 0 },
    medianComputeMs: computeMs,
    ...over
  }
}
