/** Estimates how fast a split model answers one request. */
import type { Split } from '../fit/split.ts'
import type { PeerId } from '../messages/messages.ts'
import { memoryBytesPerMs } from './gpu-speeds.ts'
import { HOME_LINK, linkBetween, type PastLinks } from './links.ts'

const MIB = 1024 * 1024
/** The share of a GPU's memory bandwidth that engines are assumed to reach. */
const BANDWIDTH_SHARE = 0.6

export interface TokenRate {
  tokensPerSecond: number
  /** The round trips between rank 0 and each other member. */
  rttMs: number[]
  /** False if a link has no measurement, and counts as a typical home connection. */
  isMeasured: boolean
}

/** A token passes all members in turn, and each reads its weights once. Undefined if the plan is not a split. */
export function tokenRate(
  split: Split | undefined,
  plan: ReadonlyArray<{ peer: PeerId; model: string; layers?: number }>,
  links: PastLinks
): TokenRate | undefined {
  const [first, ...workers] = plan
  if (split?.token === undefined || first?.layers === undefined) return undefined
  const { readMib, roundTrips } = split.token
  const known = workers.map(({ peer }) => linkBetween(links, first.peer, peer))
  const rttMs = known.map((link = HOME_LINK) => link.rttMs)
  const layerBytes = (readMib * MIB) / split.layers
  const readMs = plan.map(
    ({ model, layers = 0 }) => (layers * layerBytes) / (BANDWIDTH_SHARE * memoryBytesPerMs(model))
  )
  const ms = [...readMs, ...rttMs.map((each) => each * roundTrips)].reduce((sum, each) => sum + each, 0)
  const tokensPerSecond = Number((1000 / Math.max(1, ms)).toPrecision(2))
  return { tokensPerSecond, rttMs, isMeasured: !known.includes(undefined) }
}
