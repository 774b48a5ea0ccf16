/**
 * Prefers gangs (a job's set of providers) whose members are well connected, based on measurements from earlier jobs.
 */
import type { PeerId } from '../messages/messages.ts'
import { type MarketView, Preference, type RankedBid } from './ranker.ts'

export interface Link {
  rttMs: number
  /** Bandwidth in Mbit/s. Absent if it was not measured. */
  mbps?: number
}

/** One entry per direction, keyed by `linkKey`. */
export type PastLinks = Readonly<Record<string, Link>>

/** The assumed values for an unmeasured link. Links measured as fast rank above unknown ones, and slow ones below. */
export const ASSUMED_LINK = { rttMs: 50, mbps: 50 }
/** Links are compared by the time to fetch 1 MB. */
const MESSAGE_KBITS = 8_000
/** Smaller differences between links are noise. */
const MIN_GAIN = 1.5
/**
 * The factor by which a better connected gang may be expected to finish later. It is small because the job's traffic is
 * not known yet.
 */
const MAX_SLOWDOWN = 1.1
/** Bounds the search. */
const MAX_ALTERNATIVES = 32

export function linkKey(from: PeerId, to: PeerId): string {
  return `${from} ${to}`
}

/** Takes the lower bandwidth of the two directions, but also the lower RTT, because a busy host overestimates it. */
export function linkBetween(links: PastLinks, a: PeerId, b: PeerId): Link | undefined {
  const both = [links[linkKey(a, b)], links[linkKey(b, a)]].filter((link) => link !== undefined)
  return both.length === 0 ? undefined : { ...worstOf(both), rttMs: Math.min(...both.map(({ rttMs }) => rttMs)) }
}

/** The longest round trip and the lowest bandwidth. */
export function worstOf(links: readonly Link[]): Link | undefined {
  if (links.length === 0) return undefined
  const rates = links.flatMap(({ mbps }) => mbps ?? [])
  return { rttMs: Math.max(...links.map(({ rttMs }) => rttMs)), ...(rates.length > 0 && { mbps: Math.min(...rates) }) }
}

/** A gang whose slowest link is clearly faster than that of `chosen`, and that costs no more. Empty if there is none. */
export function betterConnected(
  chosen: readonly RankedBid[],
  others: readonly RankedBid[],
  links: PastLinks,
  { prefer, withinMs }: MarketView
): RankedBid[] {
  if (chosen.length < 2 || Object.keys(links).length === 0) return []
  const slack = prefer === Preference.cheap || withinMs !== undefined ? 1 : MAX_SLOWDOWN
  const alternatives = others
    .filter((row) => chosen.some(({ order }) => row.order.first <= slack * order.first))
    .filter((row) => chosen.some(({ completionMs }) => row.completionMs <= slack * completionMs))
    .filter((row) => chosen.some(({ priceMicroPerHour }) => row.priceMicroPerHour <= priceMicroPerHour))
  if (alternatives.length === 0) return []
  const candidates = [...chosen, ...alternatives.slice(0, MAX_ALTERNATIVES)]
  const times = candidates.map((a) =>
    candidates.map((b) => (a === b ? 0 : messageMs(linkBetween(links, a.peer, b.peer))))
  )
  const nodes = chosen.length
  const chosenMs = Math.max(...times.slice(0, nodes).map((row) => Math.max(...row.slice(0, nodes))))
  const [best] = candidates
    .map((_, seed) => growGang(seed, nodes, times))
    .map(({ members, slowestMs }) => ({ gang: candidates.filter((_, at) => members.has(at)), slowestMs }))
    .filter(({ gang, slowestMs }) => slowestMs * MIN_GAIN < chosenMs && priceOf(gang) <= priceOf(chosen))
    .sort((a, b) => a.slowestMs - b.slowestMs)
  return best?.gang ?? []
}

/** Starts with one bid, and keeps adding the one whose slowest link to the members is the fastest. */
function growGang(seed: number, nodes: number, times: number[][]): { members: Set<number>; slowestMs: number } {
  const members = new Set([seed])
  let slowestToMembersMs = times.map(() => 0)
  let slowestMs = 0
  for (let last = seed; members.size < nodes && slowestMs < Infinity; members.add(last)) {
    const toLastMemberMs = times[last] ?? []
    slowestToMembersMs = slowestToMembersMs.map((ms, at) =>
      members.has(at) ? Infinity : Math.max(ms, toLastMemberMs[at] ?? 0)
    )
    slowestMs = Math.min(...slowestToMembersMs)
    last = slowestToMembersMs.indexOf(slowestMs)
  }
  return { members, slowestMs }
}

export function messageMs({ rttMs, mbps = ASSUMED_LINK.mbps }: Link = ASSUMED_LINK): number {
  return rttMs + MESSAGE_KBITS / mbps
}

function priceOf(gang: readonly RankedBid[]): number {
  return gang.reduce((sum, row) => sum + row.priceMicroPerHour, 0)
}
