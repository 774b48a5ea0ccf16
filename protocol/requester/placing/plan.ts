/**
 * Chooses the providers for an attempt (its gang), and records them as its plan. The chosen providers then get an
 * Award, which asks them to reserve units.
 */
import { BID_VALID_MS, MAX_PLANS } from '../../limits.ts'
import type { JobSpec } from '../../job-spec.ts'
import type { ReceivedBid } from '../../market/bid.ts'
import type { Funnel } from '../../market/funnel.ts'
import { isContainerImage } from '../../fit/image.ts'
import { failedAgoMs, failedLast } from '../../market/past-failures.ts'
import { chooseGroup, countExcluded } from '../../market/gang.ts'
import { betterConnected, linkBetween, type PastLinks, worstOf } from '../../market/links.ts'
import { type MarketView, type RankedBid, transferMs } from '../../market/ranker.ts'
import { learnSpeeds } from '../../market/speeds.ts'
import { EndCause, type JobId, type PeerId, ReasonCode, type Outcome } from '../../messages/messages.ts'
import { MAX_SPEED_NOTES } from '../../messages/shape.ts'
import { plannedVolumes, volumesAt } from '../volumes.ts'
import { failedToConnectIn, hasFailed } from '../apart.ts'
import { endJob, retryAttempt } from '../attempt.ts'
import { classify, NO_CONTACTS } from '../audience.ts'
import { sendAwards } from './award.ts'
import type { Job, PlanRow } from '../job.ts'
import { JobState } from '../job-states.ts'
import { fewestNodes, holdersFirst } from '../losses.ts'
import { isHardFailure } from '../outcome.ts'
import { outcomeOf } from '../../messages/make.ts'
import { poolProvidersOf } from '../state.ts'
import { isUnproven, unprovenLast } from '../../payment/trust.ts'
import type { Transition } from '../transition.ts'
import { earlierStages, isSplit } from '../split.ts'
import { plannedAdvance, withAbsence } from './absence.ts'
import { addsWorkers } from '../../messages/roster.ts'
import { lackingMountsLast, lacksMounts, lacksPaths, lacksSharing } from './paths/mounts.ts'
import { trustTest } from './packing.ts'
import { splitOf } from './split.ts'
import { tokenRate } from '../../market/token-rate.ts'
import { isPaid } from '../payment/accounts.ts'
import { limitMismatch } from '../payment/allowance.ts'
import { plannedPayment } from '../payment/deposits.ts'
import { priceFields, rangeField } from '../payment/prices.ts'
import { unpaidReason } from '../payment/obstacles.ts'
import { nodesToSeek, totalField } from '../../fit/total.ts'
import { chooseMembers, supplyOf } from './total.ts'

/** The providers that could form the gang, best first, and how many matching bids were excluded, by reason. */
export interface PlanChoice {
  ranked: RankedBid[] | undefined
  /** How many of them are needed. */
  nodes: number
  /** The number of layers per rank, if the job's model is split across providers. */
  layers?: number[]
  excludedByVersions: number
  excludedByUdp: number
  excludedByFailure: number
}

/**
 * Chooses the gang from the bids.
 * - Providers that failed this job or earlier ones are a last resort, since the job may have no alternative.
 * - Providers whose preparation or runtime failed are never used again.
 * - Two providers that could not connect are never used together.
 * - After a loss, the gang may be smaller if there are too few bids.
 */
export function chooseGang(transition: Transition, job: Job, bids: ReceivedBid[]): PlanChoice {
  const usable = bids.filter((row) => !isRuledOut(job, row.peer))
  const unfailed = usable.filter((row) => !hasFailed(job, row.peer))
  const { needs } = job.spec
  const { pastFailures, pastLinks } = transition.state
  const { wallMs } = transition.at
  const view = viewFor(transition, job, usable)
  const proven = transition.state.trust?.proven
  const rankings = [unfailed, usable].map((ranking) =>
    failedLast(
      unprovenLast(lackingMountsLast(transition.context.ranker.rank(ranking, needs, job.job, view), job.spec), proven),
      pastFailures,
      wallMs
    )
  )
  const reliableBids =
    rankings[0]?.filter(
      (row) => failedAgoMs(pastFailures, row.peer, wallMs) === undefined && !isUnproven(row, proven)
    ) ?? []
  if (isSplit(job)) return splitChoice(transition, job, rankings, bids.length - usable.length)
  if (needs.totalGpus !== undefined) return totalChoice(transition, job, [reliableBids, ...rankings], bids.length)
  const fewest = fewestNodes(job)
  const failedToConnect = failedToConnectIn(job)
  // A range prefers providers that another bidder could join later.
  const groupOf = (rows: RankedBid[], nodes: number): ReturnType<typeof chooseGroup> =>
    (needs.maxNodes === undefined ? undefined : chooseGroup(rows, nodes + 1, needs, failedToConnect)) ??
    chooseGroup(rows, nodes, needs, failedToConnect)
  for (let nodes = needs.nodes; nodes >= fewest; nodes--) {
    for (const ranking of rankings) {
      const unfiltered = groupOf(ranking, nodes)
      const risky =
        unfiltered?.ranked
          .slice(0, nodes)
          .some((row) => pastFailures[row.peer] !== undefined || isUnproven(row, proven)) === true
      const choice = risky ? (groupOf(reliableBids, nodes) ?? unfiltered) : unfiltered
      if (choice === undefined) continue
      const others = choice.ranked
        .slice(nodes)
        .filter((row) => reliableBids.includes(row) && !lacksMounts(job.spec, row))
      const connected = betterConnected(choice.ranked.slice(0, nodes), others, pastLinks, view)
      return {
        ...choice,
        ranked: holdersFirst(job, [...new Set([...connected, ...choice.ranked])]),
        nodes,
        excludedByFailure: bids.length - ranking.length
      }
    }
  }
  const excludedByFailure = bids.length - usable.length
  const [, unfiltered = []] = rankings
  return {
    ranked: undefined,
    nodes: needs.nodes,
    ...countExcluded(unfiltered, fewest, needs, failedToConnect),
    excludedByFailure
  }
}

/**
 * Chooses the members of a split. It has no spares, because another provider may not be able to hold the same layers.
 */
function splitChoice(
  transition: Transition,
  job: Job,
  [unfailed = [], usable = []]: RankedBid[][],
  excludedByFailure: number
): PlanChoice {
  const survivors = earlierStages(job).map(({ peer }) => peer)
  const reliableBids = unfailed.filter(
    ({ peer }) =>
      survivors.includes(peer) || failedAgoMs(transition.state.pastFailures, peer, transition.at.wallMs) === undefined
  )
  const { members, layers = [] } =
    splitOf(transition, job, reliableBids) ??
    splitOf(transition, job, unfailed) ??
    splitOf(transition, job, usable) ??
    {}
  return { ranked: members, nodes: layers.length, layers, excludedByVersions: 0, excludedByUdp: 0, excludedByFailure }
}

/** Chooses the members for a total of GPUs from the first ranking that suffices. Their counts differ, so it has no spares. */
function totalChoice(transition: Transition, job: Job, rankings: RankedBid[][], bids: number): PlanChoice {
  const usable = rankings.at(-1) ?? []
  const excluded = { excludedByVersions: 0, excludedByUdp: 0, excludedByFailure: bids - usable.length }
  for (const ranking of rankings) {
    const ranked = chooseMembers(transition, job, ranking)
    if (ranked !== undefined) return { ranked, nodes: ranked.length, ...excluded }
  }
  const { needs } = job.spec
  const hasEnough = supplyOf(job, usable) >= nodesToSeek(needs)
  const incompatible = hasEnough && countExcluded(usable, Math.min(2, usable.length), needs, failedToConnectIn(job))
  return { ranked: undefined, nodes: needs.nodes, ...excluded, ...incompatible }
}

/** The ranker's inputs: what this peer knows of the providers' speeds, and the user's preferences. */
export function viewFor(
  { state, at, context }: Transition,
  { job, spec }: Job,
  bids: readonly ReceivedBid[]
): MarketView {
  const { prefer, doneBy } = spec
  // Bids carry speed notes, which are other requesters' measurements of the provider. In an untrusted network
  // (`onlyProved`), Sybil identities could forge any number of them.
  const trustedBids = context.onlyProved ? [] : bids
  const reportedRuns = trustedBids.flatMap(({ peer, bid: { speeds: notes = [] } }) =>
    notes
      .slice(0, MAX_SPEED_NOTES)
      .flatMap(({ from, body: { type: _, ...run } }) =>
        run.provider === peer && from !== peer && from !== context.self ? [{ ...run, by: from }] : []
      )
  )
  const speeds = learnSpeeds([...state.pastRuns, ...reportedRuns])
  return {
    speeds,
    prefer,
    isTrusted: trustTest(state),
    // Each requester has other neighbors, so their jobs spread without the hash.
    prefersNear: state.live[job]?.hasAskedNeighbors === true,
    withinMs: doneBy === undefined ? undefined : doneBy - at.wallMs,
    volumesAt: ({ peer, bid }) => volumesAt(spec, state.contacts, { peer, versions: bid.versions })
  }
}

/** Whether a peer cannot run this job, because its preparation or runtime failed before. */
export function isRuledOut(job: Job, peer: PeerId): boolean {
  if (job.excluded[peer]?.hard === true) return true
  // Ignore leases with a receipt, which had started. Their failure may come from another member: all of Ray fails with
  // a lost head.
  return Object.values(job.ends).some(
    ({ attempt, peer: from, end }) =>
      attempt > (job.relaxed ?? 0) && from === peer && end.receipt === undefined && isHardFailure(end.cause)
  )
}

/** Whether any provider is known that fits this job and has not been ruled out. */
export function hasFitting(job: Job): boolean {
  return job.fitting?.some((peer) => !isRuledOut(job, peer)) === true
}

/** The name of the job's container image, or of its apt packages. */
export function systemOf({ image, needs }: Pick<JobSpec, 'image' | 'needs'>): { image?: string; apt?: string } {
  if (image === undefined) return {}
  return isContainerImage(needs.image) ? { image: image.name } : { apt: image.name }
}

/** Records the plan and logs it. Awards follow at once, unless the job is a dry run or waits for a confirmation. */
export function choosePlan(
  transition: Transition,
  id: JobId,
  attempt: number,
  { ranked, nodes, layers }: Pick<PlanChoice, 'nodes' | 'layers'> & { ranked: RankedBid[] },
  funnel: Funnel
): void {
  const { contacts, pastFailures, pastLinks } = transition.state
  const { spec } = transition.job(id)
  const chosen = ranked.slice(0, nodes).map(({ bid }) => bid)
  const overLimit = limitMismatch(transition, transition.job(id), chosen)
  if (overLimit !== undefined) {
    const why = unpaidReason(overLimit.field)
    const detail = `${why.detail} (the ${nodes} providers need ${overLimit.asked}, and ${overLimit.have} is left)`
    return endJob(transition, id, outcomeOf(EndCause.unpaid, { ...why, detail }), { funnel })
  }
  const members = nodes > 1 ? ranked.slice(0, nodes).map(({ peer }) => peer) : []
  const plan = withAbsence(transition, transition.job(id), planRows(ranked, nodes, spec)).map((row, position) => {
    const agoMs = failedAgoMs(pastFailures, row.peer, transition.at.wallMs)
    return {
      ...row,
      ...(layers && { layers: layers[position] ?? 0 }),
      ...poolProvidersOf(transition.live(id)).find(({ peer }) => peer === row.peer),
      ...plannedPayment(transition, ranked[position] as RankedBid, ranked.slice(0, nodes), spec.times?.graceMs),
      ...plannedAdvance(transition, transition.job(id), ranked[position] as RankedBid, ranked.slice(0, nodes)),
      ...plannedVolumes(spec, contacts, ranked[position] as RankedBid, members),
      ...(nodes > 1 && linkTo(ranked.slice(0, nodes), row.peer, pastLinks)),
      ...(agoMs === undefined ? {} : { failedAgoMs: agoMs }),
      // Omitted without contacts, so that simulation traces stay unchanged.
      ...(contacts === NO_CONTACTS ? {} : classify(contacts, row.peer))
    }
  })
  const rate = tokenRate(spec.split, plan, pastLinks)
  transition.record({ type: 'requester/planned', job: id, attempt, plan, funnel, nodes })
  const job = transition.job(id)
  transition.emit(job, 'job:planned', {
    plan,
    funnel,
    dryRun: job.spec.dryRun,
    ...(job.spec.needs.requirements === '' ? {} : { requirements: job.spec.needs.requirements }),
    confirm: job.spec.confirm,
    ...systemOf(job.spec),
    ...priceFields(job),
    ...rangeField(job),
    ...totalField(spec.needs),
    ...(rate && { tokenRate: rate }),
    ...(spec.inPlace && { inPlace: true }),
    ...(spec.trustsMembers === true && { trustsMembers: true }),
    ...(job.spec.needs.sync && { sync: job.spec.needs.sync }),
    ...(job.spec.driverReason === undefined ? {} : { driver: job.spec.driverReason }),
    ...((job.spec.needs.dataBytes ?? 0) === 0 || job.spec.needs.hub === true ? {} : { data: true }),
    ...(job.spec.needs.egress === '' ? {} : { egress: job.spec.needs.egress })
  })
  if (job.spec.dryRun)
    return endJob(transition, id, planOnly(EndCause.succeeded, 'dry run: nothing was committed'), { funnel })
  if (!job.spec.confirm) return sendAwards(transition, id)
  const validMs = Math.min(
    ...ranked.slice(0, nodes).map((row) => row.atMonoMs + row.bid.validMs - transition.at.monoMs)
  )
  transition.timer(Math.max(1, Math.min(validMs, BID_VALID_MS)), id, 'phase')
}

/** The user's answer to a plan that waits for it. */
export function onConfirm(transition: Transition, id: JobId, accept: boolean): void {
  const job = transition.state.jobs[id]
  if (job?.state !== JobState.planned) return
  if (accept) sendAwards(transition, id)
  else endJob(transition, id, planOnly(EndCause.stopped, 'the plan was declined'), { funnel: job.funnel })
}

/** The bids of an unconfirmed plan have expired. Asks for new ones, a limited number of times. */
export function onPlanStale(transition: Transition, job: Job): void {
  if (job.replans + 1 >= MAX_PLANS) {
    return endJob(transition, job.job, planOnly(EndCause.stopped, 'the plan was not confirmed in time'), {
      funnel: job.funnel
    })
  }
  retryAttempt(transition, job.job, {
    failure: undefined,
    counted: false,
    replanned: true,
    waitMs: 1,
    funnel: job.funnel
  })
}

/** How many more providers than needed get an Award: 1 for up to 4 nodes, else 2 (README section 5). */
export function spareCount(nodes: number): number {
  return nodes <= 4 ? 1 : 2
}

export function planRows(
  ranked: RankedBid[],
  nodes: number,
  spec: Pick<JobSpec, 'needs' | 'inPlace' | 'oneDirectory'>
): PlanRow[] {
  const { archiveBytes, dataBytes, hub } = spec.needs
  // A spare must not get the job by responding first if it has a drawback that the plan does not show.
  const drawbacks = [
    ({ bid }: RankedBid) => isPaid(bid),
    (row: RankedBid) => lacksPaths(spec, row),
    (row: RankedBid) => lacksSharing(spec, row)
  ].filter((hasDrawback) => !ranked.slice(0, nodes).some(hasDrawback))
  return ranked.map((row, position) => ({
    peer: row.peer,
    name: row.bid.name,
    region: row.bid.region,
    role: drawbacks.some((hasDrawback) => hasDrawback(row)) ? 'reserve' : roleAt(position, nodes),
    ...(lacksPaths(spec, row) && { lacksPaths: true }),
    ...(lacksSharing(spec, row) && (nodes > 1 || addsWorkers(spec.needs)) && { lacksSharing: true }),
    units: row.bid.units.map((unit) => unit.unit),
    model: row.bid.units[0]?.model ?? '',
    priceMicroPerGpuHour: row.bid.priceMicroPerGpuHour,
    ...(row.bid.payment && { payment: row.bid.payment }),
    startWaitMs: row.bid.startWaitMs,
    ...((row.bid.imageBytes ?? 0) === 0 ? {} : { imageBytes: row.bid.imageBytes }),
    transferMs: row.transferMs,
    ...(row.bid.heldArchiveBytes === undefined
      ? {}
      : { savedTransferMs: transferMs(archiveBytes, row.bid.transferBytesPerSecond) - row.transferMs }),
    ...(dataBytes > 0 && hub !== true ? { dataMs: transferMs(dataBytes, row.bid.transferBytesPerSecond) } : {}),
    completionMs: row.completionMs,
    ...(row.expected === undefined ? {} : { expected: row.expected }),
    ...(row.isTrial === true && position < nodes ? { isTrial: true } : {}),
    versions: row.bid.versions
  }))
}

function linkTo(members: readonly RankedBid[], peer: PeerId, links: PastLinks): Pick<PlanRow, 'link'> {
  const measuredLinks = members.flatMap((member) => linkBetween(links, peer, member.peer) ?? [])
  const worst = worstOf(measuredLinks)
  if (worst === undefined) return {}
  const comparableLinks = measuredLinks.filter(({ mbps }) => mbps !== undefined || worst.mbps === undefined)
  return { link: { ...worst, peers: comparableLinks.length } }
}

function roleAt(position: number, nodes: number): PlanRow['role'] {
  if (position < nodes) return 'member'
  return position < nodes + spareCount(nodes) ? 'spare' : 'reserve'
}

/** The counts of excluded bids, by reason. */
export function excludedBids({ excludedByVersions, excludedByUdp, excludedByFailure }: PlanChoice): Partial<Funnel> {
  return { excludedByVersions, ...(excludedByUdp > 0 ? { excludedByUdp } : {}), excludedByFailure }
}

function planOnly(cause: EndCause, detail: string): Outcome {
  return outcomeOf(cause, { detail, reasonCode: ReasonCode.planOnly })
}
