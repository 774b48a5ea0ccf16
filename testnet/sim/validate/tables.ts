/** V4, V5: routing tables in the model of the IPFS network after one day, measured as in the crawls of RFM19. */
import { HOUR_MS } from '../churn/model.ts'
import type { KadPart } from '../kad/part.ts'
import { type Check, digits } from './check.ts'
import { IPFS_SETTINGS, ipfsRun } from './ipfs.ts'

const ONLINE = 15_371
const HOURS = 24
/** Buckets 0 to 8 have more than 20 candidates, so they can be full. */
const FULL_BUCKETS = 9
const OPEN_BUCKETS = [9, 21] as const

/** Measurements over the tables of all online nodes. */
export interface TableView {
  online: number
  /** Mean number of reachable entries in each bucket. */
  reachable: number[]
  /** Share of the buckets 0 to 8 that are full. */
  full: number
  staleFirst: number
  staleOpen: number
  /** Share of the nodes that know all of their 20 closest nodes. `knowsFew`: that know fewer than 18 of them. */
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
  let all = 0
  let few = 0
  for (let peer = 0; peer < peers.count; peer++) {
    if (!peers.serves(peer)) continue
    online++
    for (let bucket = 0; bucket < buckets; bucket++) {
      const size = tables.size(peer, bucket)
      entries[bucket] = (entries[bucket] as number) + size
      reachable[bucket] = (reachable[bucket] as number) + size - tables.away(peer, bucket)
      if (bucket < FULL_BUCKETS && size === k) full++
    }
    const known = measures.closestKnown(peer)
    if (known === k) all++
    if (known < 18) few++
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
    knowsAll: all / online,
    knowsFew: few / online
  }
}

/** Results by seed, because both rows use the same run. */
const days = new Map<number, TableView>()

function dayOf(seed: number): TableView {
  const known = days.get(seed)
  if (known !== undefined) return known
  const { run, part } = ipfsRun({ seed, online: ONLINE, hours: HOURS })
  run.advance(HOURS * HOUR_MS)
  const view = viewTables(part)
  days.set(seed, view)
  return view
}

const percent = (part: number): string => `${digits(part * 100)} %`

export const tableChecks: readonly Check[] = [
  {
    id: 'V4',
    what: `routing tables of 15,371 nodes after a day (${IPFS_SETTINGS})`,
    source: 'ProbeLab RFM19: 28 crawls',
    published: 'reachable entries: bucket 9 14.16, bucket 13 0.908; 98 % of buckets 0-8 full',
    tolerance: '13.5-15.0; 0.85-0.94; >= 97 %',
    run: (seed) => {
      const { reachable, full, staleFirst, staleOpen } = dayOf(seed)
      const nine = reachable[9] as number
      const thirteen = reachable[13] as number
      const bounds: Array<[what: string, value: number, least: number, most: number]> = [
        ['bucket 9', nine, 13.5, 15],
        ['bucket 13', thirteen, 0.85, 0.94],
        ['full buckets', full, 0.97, 1]
      ]
      const off = bounds.filter(([, value, least, most]) => value < least || value > most)
      return {
        ours: `bucket 9 ${digits(nine)}, bucket 13 ${digits(thirteen)}; ${percent(full)} full; fitted, so not compared: ${percent(staleFirst)} of bucket 0 and ${percent(staleOpen)} of buckets 9-21 stale (RFM19: 3.8 %, 15 %)`,
        pass: off.length === 0,
        reason: off.map(([what, value]) => `${what} is ${digits(value)}`).join('; ')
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
      const { knowsAll, knowsFew } = dayOf(seed)
      return {
        ours: `${percent(knowsFew)}; fitted, so not compared: ${percent(knowsAll)} know all 20 (RFM19: 61.1 %)`,
        pass: knowsFew < 0.08
      }
    }
  }
]
