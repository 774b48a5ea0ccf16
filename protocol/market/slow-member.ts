/**
 * Finds the straggler in a gang (a job's members), and decides whether replacing it would finish the program sooner.
 */
import type { PeerId } from '../messages/messages.ts'

/** Timing measurements of a running gang, in ms. */
export interface GangPace {
  /** How long each member computes for a step, without waiting for others. */
  computeMs: Readonly<Record<PeerId, number>>
  /** How long a step takes. */
  stepMs: number
  /** The expected remaining run time with these members. */
  leftMs: number
  /** The time that a restart costs. */
  restartMs: number
}

export interface SlowMember {
  peer: PeerId
  /** How much sooner the program would finish, not counting the restart. */
  gainMs: number
}

/** All of these times are estimates, so the gain has to be clearly larger than the cost. */
const MIN_GAIN_PER_COST = 2

/**
 * Undefined if no member is worth replacing.
 * @param newcomerMs the replacement's compute time per step. Default: no slower than the other members
 */
export function findSlowMember(
  { computeMs, stepMs, leftMs, restartMs }: GangPace,
  newcomerMs = 0
): SlowMember | undefined {
  const [slowest, next] = Object.entries(computeMs).sort((a, b) => b[1] - a[1])
  if (slowest === undefined || next === undefined || stepMs <= 0) return undefined
  const [peer, slowestMs] = slowest
  const savedMs = slowestMs - Math.max(next[1], newcomerMs)
  const gainMs = leftMs * Math.min(1, savedMs / stepMs)
  return gainMs > MIN_GAIN_PER_COST * restartMs ? { peer, gainMs } : undefined
}
