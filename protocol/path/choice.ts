/**
 * Path selection for the tunnel between two members. The first path that responds is used immediately. After that, a
 * direct path is preferred unless a relay is clearly faster, and a dead path is abandoned within seconds.
 */
import type { PathStats } from './meter.ts'

/** Why a path was selected. */
export const PathReason = {
  /** It answered first. */
  first: 'first',
  /** It needs no relay. */
  direct: 'direct',
  /** Its round trip is shorter. */
  faster: 'faster',
  /** It loses fewer packets. */
  cleaner: 'cleaner',
  /** The previous path stopped answering. */
  lost: 'lost'
} as const

export type PathReason = (typeof PathReason)[keyof typeof PathReason]

/** The path in use. */
export interface PathChoice {
  id: string
  /** When it was selected. */
  sinceMono: number
  /** The hold-down time, during which it is abandoned only if it dies. */
  stayMs: number
  why: PathReason
}

/** A path is dead once this many probes are unanswered and the first of them is `DEAD_AFTER_MS` old. */
const DEAD_AFTER_PROBES = 3
const DEAD_AFTER_MS = 1_500

/** Another path's cost must be below this fraction of the current one, so that noise does not cause a switch. */
const SWITCH_COST_RATIO = 0.95
/** The minimum absolute gain, because 5 % of a short round trip is only noise. */
const MIN_GAIN_MS = 2
/** The penalty for relayed paths: a factor on the round trip, plus a constant. */
const RELAY_FACTOR = 1.02
const RELAY_MS = 2
/** Jitter up to this fraction of the round trip is normal for a link, and barely affects the measured round trip. */
const LINK_JITTER = 0.5
/**
 * Loss up to this rate may be sampling noise. Each percent above it adds half a round trip to the cost, which is about
 * how much it slows TCP.
 */
const NORMAL_LOSS = 0.04
const LOSS_WEIGHT = 50

/** Flap damping: the hold-down time after the first switch. Each further switch doubles it, up to the cap. */
const MIN_HOLD_DOWN_MS = 1_000
const MAX_HOLD_DOWN_MS = 600_000
/** The hold-down time decays with this half-life while the path is stable. */
const HOLD_DOWN_HALF_LIFE_MS = 120_000

/**
 * The path to use from now on, or undefined while none has responded. Returns `current` itself if nothing changes.
 * @param paths all paths that can carry the tunnel's packets
 */
export function choosePath(
  paths: readonly PathStats[],
  current: PathChoice | undefined,
  monoMs: number
): PathChoice | undefined {
  const inUse = paths.find(({ id }) => id === current?.id)
  const isLost = inUse === undefined || isDead(inUse, monoMs)
  if (current !== undefined && !isLost && monoMs - current.sinceMono < current.stayMs) return current
  const alive = paths.filter((path) => path !== inUse && path.rttMs !== undefined && !isDead(path, monoMs))
  const withoutMisses = alive.filter(({ missed }) => missed === 0)
  const noiseMs = sharedJitterMs(isLost ? alive : [inUse, ...alive])
  const best = cheapest(withoutMisses.length > 0 || !isLost ? withoutMisses : alive, noiseMs)
  if (best === undefined) return current
  if (current === undefined) return { id: best.id, sinceMono: monoMs, stayMs: 0, why: 'first' }
  if (!isLost && !isBetter(best, inUse, noiseMs)) return current
  const why = isLost ? 'lost' : whyBetter(best, inUse, noiseMs)
  return { id: best.id, sinceMono: monoMs, stayMs: nextStayMs(current, monoMs), why }
}

/** Whether a previously working path has stopped responding. */
export function isDead({ missed, waitingSinceMono }: PathStats, monoMs: number): boolean {
  return missed >= DEAD_AFTER_PROBES && monoMs - (waitingSinceMono ?? monoMs) >= DEAD_AFTER_MS
}

/**
 * Jitter common to all paths comes from busy hosts, not from the network. It is measurement noise, so a relay must win
 * by more than that.
 */
function sharedJitterMs(paths: readonly PathStats[]): number {
  const excessJitters = paths.flatMap(({ jitterMs, rttMs = 0 }) =>
    jitterMs === undefined ? [] : jitterMs - LINK_JITTER * rttMs
  )
  return excessJitters.length === 0 ? 0 : Math.max(0, Math.min(...excessJitters))
}

function cheapest(paths: readonly PathStats[], noiseMs: number): PathStats | undefined {
  let best: PathStats | undefined
  for (const path of paths) if (best === undefined || cost(path, noiseMs) < cost(best, noiseMs)) best = path
  return best
}

/** The round trip in ms, plus penalties for loss and relaying. */
function cost({ rttMs, loss, isRelay }: PathStats, noiseMs: number): number {
  const trip = (rttMs ?? Number.POSITIVE_INFINITY) * (1 + LOSS_WEIGHT * Math.max(0, loss - NORMAL_LOSS))
  return isRelay ? RELAY_FACTOR * trip + RELAY_MS + noiseMs : trip
}

/** A direct path needs no extra margin over a relay, because the relay penalty already is one. */
function isBetter(path: PathStats, baseline: PathStats, noiseMs: number): boolean {
  const candidateCost = cost(path, noiseMs)
  const currentCost = cost(baseline, noiseMs)
  if (baseline.isRelay && !path.isRelay) return candidateCost < currentCost
  return candidateCost < Math.min(currentCost * SWITCH_COST_RATIO, currentCost - MIN_GAIN_MS)
}

function whyBetter(path: PathStats, baseline: PathStats, noiseMs: number): PathReason {
  if (!isBetter({ ...path, loss: 0 }, { ...baseline, loss: 0 }, noiseMs)) return 'cleaner'
  return baseline.isRelay && !path.isRelay ? 'direct' : 'faster'
}

function nextStayMs({ sinceMono, stayMs }: PathChoice, monoMs: number): number {
  const decayedMs = stayMs * 2 ** (-(monoMs - sinceMono) / HOLD_DOWN_HALF_LIFE_MS)
  return Math.min(MAX_HOLD_DOWN_MS, Math.max(MIN_HOLD_DOWN_MS, Math.round(2 * decayedMs)))
}
