/**
 * Validation checks V7 and V8: provider records in the model of the IPFS network, measured as in ProbeLab's report
 * RFM17.
 */
import { HOUR_MS } from '../churn/model.ts'
import type { KadPart } from '../kad/part.ts'
import { ascending, quantile } from '../math/statistics.ts'
import { type Check, digits, within } from './check.ts'
import { IPFS_SETTINGS, ipfsRun } from './ipfs.ts'

const ONLINE_NODES = 15_371
const RECORDS = 10_000
const VALIDITY_MS = 24 * HOUR_MS

/** Medians over all records at one moment. */
interface RecordState {
  hour: number
  /** The record's original holders that are online. */
  active: number
  /** Online nodes that hold a valid copy. */
  keeping: number
  /** The original holders that are still among the k closest online nodes. */
  inDegree: number
  /** Share of the records that no online node holds. */
  unreachable: number
}

/** Measures all published records. The publisher's `book` tracks which nodes hold each record. */
function measureRecords({ network, publisher }: KadPart, hour: number, nowMs: number): RecordState {
  const { book } = publisher
  const { peers, options } = network
  const closest = new Int32Array(options.k)
  const active: number[] = []
  const keeping: number[] = []
  const inDegree: number[] = []
  for (let record = 0; record < book.count; record++) {
    if (book.publishedMs[record] === -1) continue
    active.push(book.active(record, peers.alive))
    keeping.push(book.keeping(record, peers.alive, nowMs))
    const count = peers.closest(book.keys[record] as number, options.k, closest)
    inDegree.push(book.inDegree(record, closest, count))
  }
  const median = (values: number[]): number => quantile(values.sort(ascending), 0.5)
  const lost = keeping.filter((count) => count === 0).length
  return {
    hour,
    active: median(active),
    keeping: median(keeping),
    inDegree: median(inDegree),
    unreachable: lost / keeping.length
  }
}

/**
 * Publishes 10,000 records within ten minutes, and measures them after each of `hours`.
 * @returns `first`, the p5, p50 and p90 of the initial number of holders, and `moments`, the measurements at each hour
 */
export function followRecords(seed: number, hours: readonly number[]): { first: number[]; moments: RecordState[] } {
  const { run, part } = ipfsRun({
    seed,
    online: ONLINE_NODES,
    hours: 38,
    publishOverMs: 10 * 60_000,
    workload: { records: { count: RECORDS, validityMs: VALIDITY_MS, republishMs: Infinity, probeEveryMs: Infinity } }
  })
  const initialHolderCounts: number[] = []
  part.publisher.onPublished = (_record, _ms, holders) => initialHolderCounts.push(holders)
  const moments = hours.map((hour) => {
    run.advance(HOUR_MS + 10 * 60_000 + hour * HOUR_MS)
    return measureRecords(part, hour, run.nowMs)
  })
  initialHolderCounts.sort(ascending)
  return { first: [0.05, 0.5, 0.9].map((q) => quantile(initialHolderCounts, q)), moments }
}

/**
 * The client used in RFM17, according to its source (github.com/cortze/ipfs-cid-hoarder at commit 9ae0a5d of 25 July
 * 2022, the first day of the measurement). One node publishes 250 records at a time. Only the client's k varies; the
 * other nodes keep 20. It uses go-libp2p 0.16, whose dial timeout is 15 s.
 */
const CLIENT = { workers: 250, kad: { bucketPlaces: 20, answerPeers: 20, dialLimitMs: 15_000 } } as const

/** Durations of 10,000 publications, as many as RFM17 made, in ascending order. They begin after the first hour. */
export function publicationSeconds(seed: number, k: number): number[] {
  const { workers, kad } = CLIENT
  const { run, part } = ipfsRun({
    seed,
    online: ONLINE_NODES,
    hours: 3,
    kad: { ...kad, k },
    workload: {
      records: { count: RECORDS, validityMs: VALIDITY_MS, republishMs: Infinity, probeEveryMs: Infinity, workers }
    }
  })
  const seconds: number[] = []
  part.publisher.onPublished = (_record, ms) => seconds.push(ms / 1000)
  run.advance(2.5 * HOUR_MS)
  return seconds.sort(ascending)
}

const HOURS = [1, 3, 6, 10, 12, 18, 23, 25, 30, 36] as const

export const recordChecks: readonly Check[] = [
  {
    id: 'V7',
    what: `who still holds 10,000 records that nobody renews and that are valid for 24 h, over 36 h (${IPFS_SETTINGS})`,
    source: 'ProbeLab RFM17',
    published: 'median holders active 13-16 from 3 h on; in-degree >= 14 at 10 h; 0 unreachable; none kept after 24 h',
    tolerance: 'within the ranges; at most 0.1 % unreachable before the cliff',
    run: (seed) => {
      const { first, moments } = followRecords(seed, HOURS)
      const at = (hour: number): RecordState => moments.find((each) => each.hour === hour) as RecordState
      const beforeExpiry = moments.filter(({ hour }) => hour < 24)
      const afterExpiry = moments.filter(({ hour }) => hour > 24)
      const fromHour3 = moments.filter(({ hour }) => hour >= 3)
      const lost = Math.max(...beforeExpiry.map(({ unreachable }) => unreachable))
      const failures = [
        ...fromHour3
          .filter(({ active }) => active < 13 || active > 16)
          .map(({ hour, active }) => `${active} active at ${hour} h`),
        ...(at(10).inDegree < 14 ? [`in-degree ${at(10).inDegree} at 10 h`] : []),
        ...(lost > 0.001 ? [`${digits(lost * 100)} % unreachable`] : []),
        ...afterExpiry.filter(({ keeping }) => keeping > 0).map(({ hour }) => `kept at ${hour} h`)
      ]
      return {
        ours: `first holders ${first.map(digits).join('/')}; active ${moments.map(({ hour, active }) => `${active} (${hour} h)`).join(', ')}; in-degree ${at(10).inDegree} at 10 h; ${digits(lost * 100)} % unreachable; kept ${at(23).keeping} at 23 h, ${at(25).keeping} at 25 h`,
        pass: failures.length === 0,
        reason: failures.length === 0 ? '' : `${failures.join('; ')}; RFM17's first holders are 14/18/20`
      }
    }
  },
  {
    id: 'V8',
    what: `time to publish a record on k = 15, 20, 25 and 40 nodes (${IPFS_SETTINGS}, protocol.kad.dialLimit: 15s, workload.records.workers: 250)`,
    source: 'ProbeLab RFM17: Provide() medians 10.45, 12.64, 14.21, 21.27 s',
    published: 'ratios of medians to k = 20: 0.83, 1, 1.12, 1.68',
    tolerance: 'ratios ±15 %; medians within a factor of 2',
    run: (seed) => {
      const rows = publicationRows(seed)
      const failures = rows.filter(({ pass }) => !pass).map(({ text }) => text)
      const ours = rows.map(({ text }) => text).join(', ')
      return { ours, pass: failures.length === 0, reason: failures.join(', ') }
    }
  }
]

/** The median publication times of RFM17 in seconds, by k. */
const PUBLISHED_SECONDS = [
  [15, 10.45],
  [20, 12.64],
  [25, 14.21],
  [40, 21.27]
] as const

/** Compares the median for each k with that of RFM17, using the tolerance of check V8. */
function publicationRows(seed: number): Array<{ text: string; pass: boolean }> {
  const medians = PUBLISHED_SECONDS.map(([k]) => quantile(publicationSeconds(seed, k), 0.5))
  const medianK20 = medians[1] as number
  return PUBLISHED_SECONDS.map(([k, publishedSeconds], i) => {
    const ours = medians[i] as number
    const isRatioOk = within(ours / medianK20, publishedSeconds / 12.64, 0.15)
    const isTimeOk = ours / publishedSeconds <= 2 && publishedSeconds / ours <= 2
    return { text: `k=${k} ${digits(ours)} s (${digits(ours / medianK20)})`, pass: isRatioOk && isTimeOk }
  })
}
