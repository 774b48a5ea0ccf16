/** Estimates the tokens per second, for a single request, of a model that is split by layers across providers. */
import type { Split } from '../fit/split.ts'
import type { PeerId } from '../messages/messages.ts'
import { memoryBytesPerMs } from './gpu-speeds.ts'
import { ASSUMED_LINK, linkBetween, type PastLinks } from './links.ts'

const MIB = 1024 * 1024
/** The share of a GPU's memory bandwidth that engines are assumed to reach. */
const BANDWIDTH_SHARE = 0.6

export interface TokenRate {
  tokensPerSecond: number
  /** The round-trip time between rank 0 and each other member. */
  rttMs: number[]
  /** False if a link has no measurement and was assumed to be a typical home connection. */
  isMeasured: boolean
}

/**
 * Each token passes through all members in sequence, and each member reads its weights once. Undefined if the plan is
 * not a split.
 */
export function tokenRate(
  split: Split | undefined,
  plan: ReadonlyArray<{ peer: PeerId; model: string; layers?: number }>,
  links: PastLinks
): TokenRate | undefined {
  const [first, ...workers] = plan
  if (split?.token === undefined || first?.layers === undefined) return undefined
  const { readMib, roundTrips } = split.token
  const measuredLinks = workers.map(({ peer }) => linkBetween(links, first.peer, peer))
  const rttMs = measuredLinks.map((link = ASSUMED_LINK) => link.rttMs)
  const layerBytes = (readMib * MIB) / split.layers
  const readMs = plan.map(
    ({ model, layers = 0 }) => (layers * layerBytes) / (BANDWIDTH_SHARE * memoryBytesPerMs(model))
  )
  const ms = [...readMs, ...rttMs.map((each) => each * roundTrips)].reduce((sum, each) => sum + each, 0)
  const tokensPerSecond = Number((1000 / Math.max(1, ms)).toPrecision(2))
  return { tokensPerSecond, rttMs, isMeasured: !measuredLinks.includes(undefined) }
}
