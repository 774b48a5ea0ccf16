/**
 * Evaluates path selection (`protocol/path/`) under a virtual clock. Every member of a job probes its paths to every
 * other member and chooses among them, as a real node does. An observer with full knowledge of the links compares each
 * choice with the best possible path.
 */
import { choosePath, type PathChoice } from '../../../protocol/path/choice.ts'
import { PathMeter } from '../../../protocol/path/meter.ts'
import { shortlistRelays } from '../../../protocol/path/relays.ts'
import type { RelayPoint } from '../../../protocol/messages/messages.ts'
import { Kernel } from '../kernel.ts'
import { ascending, quantile } from '../math/statistics.ts'
import { type SimulatedLinkOptions, SimulatedLinks } from './lines.ts'

export interface JudgeOptions {
  seed: number
  /** The number of members. Each is also a relay for the others. */
  members?: number
  /** The simulated duration. */
  forMs?: number
  /** The number of relays that each pair tries. @default the same as in `node/network/paths/job-paths.ts` */
  relays?: number
  /** Parameters of the simulated links between members. */
  lines?: SimulatedLinkOptions
}

/** The evaluation results. Each pair counts twice, since both of its members choose a path. */
export interface Judgement {
  pairs: number
  /** The fraction of pairs whose RTT is on average at most 1.1 times that of the best path. */
  nearBest: number
  /** The same as `nearBest`, but as a fraction of all samples of all pairs. */
  nearBestMoments: number
  /** Quantiles over the pairs of the chosen path's RTT divided by the best path's RTT. `most` is the maximum. */
  ratio: { p50: number; p95: number; most: number }
  /** The fraction of samples in which a relay is in use. */
  relayed: number
  /** Path changes per pair and hour, excluding failovers from a dead path. */
  changesPerHour: number
  /**
   * Failovers: the number of times that the path in use failed while another one worked, and how long failover took.
   * `mostMs` is the maximum.
   */
  cuts: { count: number; p50Ms: number; p95Ms: number; mostMs: number }
}

/** The observer's sampling interval. The first 30 s are warm-up and do not count. */
const SAMPLE_INTERVAL_MS = 500
const WARMUP_MS = 30_000
const NEAR_BEST_RATIO = 1.1

const PROBE = 1
const PROBE_REPLY = 2
const SAMPLE = 3

/** One member's view of its paths to another one. */
interface PairView {
  from: number
  to: number
  /** The relay of each path, or -1 for the direct path. */
  via: number[]
  meters: PathMeter[]
  choice: PathChoice | undefined
  changes: number
  /** The time since which the path in use has been down while another one works, or -1. */
  cutMs: number
  ratios: number[]
}

/**
 * Simulates path selection, and compares the chosen paths with the best ones. Simulating twenty minutes with 12 members
 * takes about 3 s.
 */
export function judgePaths(options: JudgeOptions): Judgement {
  const { seed, members = 12, forMs = 3_600_000, relays = 2, lines: linkOptions } = options
  const links = new SimulatedLinks(members, forMs, seed, linkOptions)
  const kernel = new Kernel()
  const views = createViews(members, relays, links)
  const failoverTimesMs: number[] = []
  let relayedSamples = 0

  const choose = (view: PairView): void => {
    const { now } = kernel
    const next = choosePath(
      view.meters.map((meter) => meter.stats(now)),
      view.choice,
      now
    )
    if (next === view.choice) return
    if (view.choice !== undefined && next?.why !== 'lost' && now >= WARMUP_MS) view.changes++
    view.choice = next
  }
  const pathMs = (view: PairView, via: number): number =>
    via === -1
      ? links.rttMs(view.from, view.to, kernel.now)
      : links.rttMs(view.from, via, kernel.now) + links.rttMs(via, view.to, kernel.now)
  const sample = (view: PairView): void => {
    const via = view.via[view.meters.findIndex(({ id }) => id === view.choice?.id)]
    const chosenMs = via === undefined ? Infinity : pathMs(view, via)
    let bestMs = pathMs(view, -1)
    for (let relay = 0; relay < members; relay++)
      if (relay !== view.from && relay !== view.to) bestMs = Math.min(bestMs, pathMs(view, relay))
    const isStuck = chosenMs === Infinity && view.via.some((other) => pathMs(view, other) < Infinity)
    if (isStuck && view.cutMs === -1) view.cutMs = kernel.now
    if (!isStuck && view.cutMs !== -1) {
      failoverTimesMs.push(kernel.now - view.cutMs)
      view.cutMs = -1
    }
    if (bestMs < Infinity && chosenMs < Infinity) view.ratios.push(chosenMs / bestMs)
    if (via !== undefined && via !== -1) relayedSamples++
  }

  kernel.at(WARMUP_MS, SAMPLE)
  for (const [index, view] of views.entries())
    for (const path of view.meters.keys()) kernel.at(index % 50, PROBE, index, path)
  kernel.run(forMs, (kind, index, path, probeId) => {
    const { now } = kernel
    if (kind === SAMPLE) {
      for (const view of views) sample(view)
      kernel.after(SAMPLE_INTERVAL_MS, SAMPLE)
      return
    }
    const view = views[index] as PairView
    const meter = view.meters[path] as PathMeter
    if (kind === PROBE) {
      const sentProbeId = meter.send(now)
      const via = view.via[path] as number
      const tripMs =
        via === -1
          ? links.packetMs(view.from, view.to, now)
          : links.packetMs(view.from, via, now) + links.packetMs(via, view.to, now)
      if (tripMs < Infinity) kernel.after(Math.max(1, Math.round(tripMs)), PROBE_REPLY, index, path, sentProbeId)
      kernel.after(meter.nextProbeMs(view.choice?.id === meter.id, now), PROBE, index, path)
    } else if (kind === PROBE_REPLY) meter.answer(probeId, now)
    choose(view)
  })
  return summarise(views, failoverTimesMs, relayedSamples, forMs)
}

/** Creates both views of each pair, with the direct path and the paths through the relays that the two agree on. */
function createViews(members: number, relays: number, links: SimulatedLinks): PairView[] {
  const allMembers = Array.from({ length: members }, (_, member) => member)
  const relayCandidates = (from: number): RelayPoint[] =>
    allMembers
      .filter((relay) => relay !== from)
      .map((relay) => ({
        peer: `${relay}`,
        address: '',
        port: 0,
        rttUs: Math.round(1_000 * links.rttMs(from, relay, 0))
      }))
  return allMembers.flatMap((from) =>
    allMembers
      .filter((to) => to !== from)
      .map((to): PairView => {
        const shortlist = shortlistRelays(relayCandidates(from), relayCandidates(to), relays, [`${from}`, `${to}`])
        const via = [-1, ...shortlist.map(({ peer }) => Number(peer))]
        const meters = via.map((relay) => new PathMeter({ id: `${relay}`, isRelay: relay !== -1 }))
        return { from, to, via, meters, choice: undefined, changes: 0, cutMs: -1, ratios: [] }
      })
  )
}

function summarise(
  views: readonly PairView[],
  failoverTimesMs: readonly number[],
  relayedSamples: number,
  forMs: number
): Judgement {
  const means = views.map(({ ratios }) => ratios.reduce((sum, ratio) => sum + ratio, 0) / ratios.length)
  const sorted = means.toSorted(ascending)
  const samples = views.flatMap(({ ratios }) => ratios)
  const sortedFailoversMs = failoverTimesMs.toSorted(ascending)
  const failoverQuantile = (q: number): number => (sortedFailoversMs.length > 0 ? quantile(sortedFailoversMs, q) : 0)
  const changes = views.reduce((sum, view) => sum + view.changes, 0)
  return {
    pairs: views.length,
    nearBest: means.filter((ratio) => ratio <= NEAR_BEST_RATIO).length / views.length,
    nearBestMoments: samples.filter((ratio) => ratio <= NEAR_BEST_RATIO).length / samples.length,
    ratio: { p50: quantile(sorted, 0.5), p95: quantile(sorted, 0.95), most: sorted.at(-1) ?? 0 },
    relayed: relayedSamples / (views.length * Math.floor((forMs - WARMUP_MS) / SAMPLE_INTERVAL_MS + 1)),
    changesPerHour: changes / views.length / ((forMs - WARMUP_MS) / 3_600_000),
    cuts: {
      count: sortedFailoversMs.length,
      p50Ms: failoverQuantile(0.5),
      p95Ms: failoverQuantile(0.95),
      mostMs: failoverQuantile(1)
    }
  }
}
