/**
 * Validation checks V4 and V5: routing tables in the model of the IPFS network after one day, measured as in the crawls
 * of ProbeLab's report RFM19.
 */
import { HOUR_MS } from '../churn/model.ts'
import type { KadPart } from '../kad/part.ts'
import { type Check, digits } from './check.ts'
import { IPFS_SETTINGS, ipfsRun } from './ipfs.ts'

const ONLINE_NODES = 15_371
const HOURS = 24
/** Buckets 0 to 8 have more than 20 candidates, so they can be full. */
const FULL_BUCKETS = 9
/** The range of buckets that are not expected to be full. */
const OPEN_BUCKETS = [9, 21] as const

/** Measurements over the tables of all online nodes. */
export interface TableView {
  online: number
  /** Mean number of reachable entries in each bucket. */
  reachable: number[]
  /** Share of the buckets 0 to 8 that are full. */
  full: number
  /** The share of offline entries in bucket 0. */
  staleFirst: number
  /** The share of offline entries in `OPEN_BUCKETS`. */
  staleOpen: number
  /** The share of nodes that know all of their 20 closest nodes. `knowsFew` is the share that know fewer than 18. */
  knowsAll: number
  knowsFew: number
}

/** Measures the tables of all online nodes. */
export function viewTables({ network, measures }: KadPart): TableView {
  const { tables, peers } = network
  const { buckets, k } = tables
  const reachable = Array.from({ length: buckets }, () => 0)
  const entries = Array.from({ length: buckets }, () => 0)
  let online = 0
  let full = 0
  let knowsAllCount = 0
  let knowsFewCount = 0
  for (let peer = 0; peer < peers.count; peer++) {
    if (!peers.serves(peer)) continue
    online++
    for (let bucket = 0; bucket < buckets; bucket++) {
      const size = tables.size(peer, bucket)
      entries[bucket] = (entries[bucket] as number) + size
      reachable[bucket] = (reachable[bucket] as number) + size - tables.countOffline(peer, bucket)
      if (bucket < FULL_BUCKETS && size === k) full++
    }
    const knownClosest = measures.closestKnown(peer)
    if (knownClosest === k) knowsAllCount++
    if (knownClosest < 18) knowsFewCount++
  }
  const sum = (values: number[], from: number, to: number): number =>
    values.slice(from, to + 1).reduce((total, value) => total + value, 0)
  const stale = (from: number, to: number): number => 1 - sum(reachable, from, to) / sum(entries, from, to)
  return {
    online,
    reachable: reachable.map((count) => count / online),
    full: full / (online * FULL_BUCKETS),
    staleFirst: stale(0, 0),
    staleOpen: stale(...OPEN_BUCKETS),
    knowsAll: knowsAllCount / online,
    knowsFew: knowsFewCount / online
  }
}

/** Cached results by seed, because both checks use the same run. */
const viewsBySeed = new Map<number, TableView>()

function tablesAfterOneDay(seed: number): TableView {
  const cached = viewsBySeed.get(seed)
  if (cached !== undefined) return cached
  const { run, part } = ipfsRun({ seed, online: ONLINE_NODES, hours: HOURS })
  run.advance(HOURS * HOUR_MS)
  const view = viewTables(part)
  viewsBySeed.set(seed, view)
  return view
}

const percent = (fraction: number): string => `${digits(fraction * 100)} %`

export const tableChecks: readonly Check[] = [
  {
    id: 'V4',
    what: `routing tables of 15,371 nodes after a day (${IPFS_SETTINGS})`,
    source: 'ProbeLab RFM19: 28 crawls',
    published: 'reachable entries: bucket 9 14.16, bucket 13 0.908; 98 % of buckets 0-8 full',
    tolerance: '13.5-15.0; 0.85-0.94; >= 97 %',
    run: (seed) => {
      const { reachable, full, staleFirst, staleOpen } = tablesAfterOneDay(seed)
      const bucket9 = reachable[9] as number
      const bucket13 = reachable[13] as number
      const bounds: Array<[what: string, value: number, least: number, most: number]> = [
        ['bucket 9', bucket9, 13.5, 15],
        ['bucket 13', bucket13, 0.85, 0.94],
        ['full buckets', full, 0.97, 1]
      ]
      const outOfBounds = bounds.filter(([, value, least, most]) => value < least || value > most)
      return {
        ours: `bucket 9 ${digits(bucket9)}, bucket 13 ${digits(bucket13)}; ${percent(full)} full; fitted, so not compared: ${percent(staleFirst)} of bucket 0 and ${percent(staleOpen)} of buckets 9-21 stale (RFM19: 3.8 %, 15 %)`,
        pass: outOfBounds.length === 0,
        reason: outOfBounds.map(([what, value]) => `${what} is ${digits(value)}`).join('; ')
      }
    }
  },
  {
    id: 'V5',
    what: 'how many nodes know the 20 nodes closest to them, in the same run',
    source: 'ProbeLab RFM19: 28 crawls',
    published: '4.8 % know fewer than 18',
    tolerance: '< 8 %',
    run: (seed) => {
      const { knowsAll, knowsFew } = tablesAfterOneDay(seed)
      return {
        ours: `${percent(knowsFew)}; fitted, so not compared: ${percent(knowsAll)} know all 20 (RFM19: 61.1 %)`,
        pass: knowsFew < 0.08
      }
    }
  }
]
