/**
 * Converts the protocol's jobs and leases into user-facing views, without IO. In the protocol's data, `driver` is the
 * lead, `job.again` marks a restart, and the funnel counts the providers that remain at each stage of the search.
 */
import { othersWaiting } from '../../../protocol/requester/running/contention.ts'
import { LOST_CONDA } from '../../lease/environment/check/declarations.ts'
import { meetsMinVersion } from '../../../protocol/fit/nvidia.ts'
import { formatGpuRequest } from '../../../protocol/fit/gpu-grammar.ts'
import { wholeUnitOf } from '../../../protocol/fit/slots.ts'
import type { PeerState } from '../../../protocol/peer.ts'
import { isInAudience } from '../../../protocol/requester/audience.ts'
import { systemOf } from '../../../protocol/requester/placing/plan.ts'
import { funnelOf, type JobLive, type JobProgress, liveOf, rulesOf } from '../../../protocol/requester/state.ts'
import { endKey, gangOf, type Job } from '../../../protocol/requester/job.ts'
import { isDeferred } from '../../../protocol/requester/placing/deferred.ts'
import { JobState } from '../../../protocol/requester/job-states.ts'
import { isLeadRemoved, lastStarted } from '../../../protocol/requester/losses.ts'
import { type Funnel, refusalExample } from '../../../protocol/market/funnel.ts'
import { isRunning, LeasePhase, takesUnits } from '../../../protocol/provider/lease-phases.ts'
import { RefusalCode, type UnitId } from '../../../protocol/messages/messages.ts'
import { minorVersion, sharedPython } from '../../../protocol/fit/versions.ts'
import { omitUndefined } from '../../core/given.ts'
import { busyText } from '../../core/text/waiting-for-busy.ts'
import type { JobFunnel, JobPhase, JobView } from '../job.ts'
import type { LeaseView } from '../node.ts'
import type { JobRecord, LogPart } from '../../files/transfer/job-files.ts'
import { hazardsOf } from '../hazards.ts'
import { timeLimitOf } from './time-limit.ts'
import type { Limits } from '../../../protocol/network/members/roll.ts'
import { syncView } from './sync-view.ts'
import { tokenRate } from '../../../protocol/market/token-rate.ts'
import { asUnsplit } from '../../../protocol/requester/split.ts'
import { withUnpaidReason } from '../../../protocol/requester/outcome.ts'
import { restrictionField } from '../people/audience-rules.ts'
import { costField, jobCost } from '../costs/job-cost.ts'
import { priceFields } from '../../../protocol/requester/payment/prices.ts'
import { limitUnitOf } from '../../../protocol/requester/payment/obstacles.ts'
import { obstacleText } from '../../core/text/price-detail.ts'
import { unitsField } from '../prices/units.ts'
import { cachedModelText } from '../../core/text/cached-model.ts'
import { unsharedText } from '../../core/text/unshared.ts'
import { gangMembers, logWriters, owesOutput, plannedMembers } from '../member-view.ts'

/** Maps a job's state to its user-facing phase. States that look the same to users share a phase. */
function phaseOf(state: Job['state']): JobPhase {
  if (state === JobState.withdrawing) return 'waiting'
  return state === JobState.fetching || state === JobState.salvaging ? 'finishing' : state
}

/** Builds the view of one job. `record` holds data that the state lacks, such as the result folder. */
export function jobView(
  state: PeerState,
  job: Job,
  record: JobRecord | undefined,
  wallMs = Date.now(),
  limits?: Limits
): JobView {
  const live = liveOf(state.requester, job.job)
  const gang = gangOf(job)
  const { gpus, cpus, memoryMib, nodes, totalGpus } = asUnsplit(job).spec.needs
  const isRestarting = job.again === true && job.state === JobState.salvaging
  return {
    job: job.job,
    name: job.spec.name,
    attempt: job.attempt,
    phase: isRestarting ? 'waiting' : phaseOf(job.state),
    trace: job.trace,
    submittedAt: job.submittedAt,
    startedAt: gang?.startedAt,
    endedAt: job.endedAt,
    nodes: job.plan.length === 0 ? nodes : plannedNodes(job),
    ...omitUndefined({ maxNodes: job.spec.needs.maxNodes, totalGpus }),
    command: job.spec.command,
    requested: { ...(gpus && { gpus: formatGpuRequest(gpus) }), cpus, memoryMib },
    ...timeLimitOf(state.requester, job, limits),
    ...(job.stopAsked && job.state !== JobState.ended && { isStopping: true }),
    ...(job.spec.dryRun && { dryRun: true }),
    ...systemOf(job.spec),
    ...omitUndefined({
      waitsFor: awaitedJobs(state, job),
      readyAt: job.readyAt,
      othersWaiting: othersWaiting(state.requester, job) || undefined,
      refusal: job.state === JobState.ended ? record?.refusal : undefined,
      leftOut: record?.leftOut,
      inherited: record?.inherited,
      cachedModels: record?.cachedModels?.map((model) => ({ ...model, warning: cachedModelText(model) })),
      unshared: record?.unshared && { ...record.unshared, warning: unsharedText(record.unshared) },
      hazards: hazardsOf(job, record),
      tokenRate: tokenRate(job.spec.split, job.plan, state.requester.pastLinks),
      commit: record?.commit,
      inPlace: record?.inPlace,
      strict: record?.strict,
      typedCommand: record?.recipe?.typedCommand,
      packageChanges: plannedChanges(job, record)
    }),
    ...restrictionField(job.spec.only),
    ...noLongerAllowed(state, job),
    ...syncView(job, record),
    ...lossView(job),
    ...priceFields(job),
    ...unitsField(job.spec.needs),
    ...omitUndefined({ isPriceCeiling: job.spec.hasCeiling, maxCostMicro: job.spec.maxCostMicro }),
    ...omitUndefined({ limitUnit: limitUnitOf(job.spec.needs) }),
    ...costField(jobCost(job, wallMs)),
    output: record?.output ?? '',
    members: gang === undefined ? plannedMembers(job) : gangMembers(job, gang, live),
    ...omitUndefined({ logParts: job.attempt > 1 ? logPartsOf(job, record) : undefined }),
    funnel: withSharingHint(job, funnelView(job, live)),
    outcome: job.outcome ?? (isRestarting ? undefined : job.finish && withUnpaidReason(job, job.finish)),
    ...progressOf(state.requester.progress[job.job]),
    ...omitUndefined({ scalars: job.job in state.requester.progress ? undefined : live.scalars?.latest }),
    ...(live.preparing === undefined || job.state !== JobState.forming ? {} : { preparing: live.preparing.line }),
    ...(live.inspection === undefined || job.state !== JobState.running ? {} : { held: live.inspection }),
    ...unreachableView(job, live),
    ...waitingView(job, live),
    ...unpayableView(job)
  }
}

/** The plan of a job with a total of GPUs lists only its members. */
function plannedNodes({ spec: { needs }, plan }: Job): number {
  return needs.totalGpus === undefined ? needs.nodes : plan.length
}

/**
 * The unfinished jobs that a deferred job waits for. Briefly, after the last one ends and before the offer is sent, it
 * lists all of them.
 */
function awaitedJobs({ requester }: PeerState, job: Job): JobView['waitsFor'] {
  if (!isDeferred(job)) return undefined
  const unfinished = job.waitsFor.filter(
    ({ job: id }) => (requester.jobs[id]?.state ?? JobState.ended) !== JobState.ended
  )
  return unfinished.length > 0 ? unfinished : [...job.waitsFor]
}

/** The fields that explain why an ended job's files are missing. */
function lossView(job: Job): Pick<JobView, 'lastRanOn' | 'mayGetFiles'> {
  const gang = job.gangs[lastStarted(job)]
  if (job.state !== JobState.ended || gang === undefined) return {}
  const leadEnd = job.ends[endKey(gang.attempt, gang.driver)]?.end
  // A restart discards the result of a lead that has left, even before the next attempt begins.
  const isDiscarded =
    leadEnd !== undefined && job.again === false && job.finish === undefined && job.result === undefined
  if (gang.attempt !== job.attempt || isDiscarded)
    return {
      lastRanOn: gang.members.filter((member) => owesOutput(gang, member)).map(({ peer, name }) => ({ peer, name }))
    }
  if (job.result?.holders.includes(gang.driver) === true) return job.awaitsFiles === true ? { mayGetFiles: true } : {}
  if (isLeadRemoved(job)) return {}
  // A lead that was only disconnected packs its files. One that crashed ends its lease without them.
  return leadEnd === undefined || leadEnd.output !== undefined ? { mayGetFiles: true } : {}
}

/** The log's parts, with the last one updated to include replacement members that joined after it began. */
function logPartsOf(job: Job, record: JobRecord | undefined): LogPart[] | undefined {
  const members = logWriters(job, record?.logAttempt ?? 0)
  const last = record?.logParts?.at(-1)
  return members && last ? record?.logParts?.with(-1, { ...last, members }) : record?.logParts
}

/** Marks a CPU job that found providers busy, and that could have shared a machine with other jobs. */
function withSharingHint({ spec: { needs } }: Job, funnel: JobFunnel): JobFunnel {
  const isBusy = funnel.refusals.some(({ code }) => code === RefusalCode.busy)
  return isBusy && needs.gpus === undefined && needs.packed !== true ? { ...funnel, couldShare: true } : funnel
}

/** The members of a running job that its provider restrictions (`only`) now exclude. */
function noLongerAllowed({ requester }: PeerState, job: Job): Pick<JobView, 'noLongerAllowed'> {
  const members = job.state === JobState.running ? (gangOf(job)?.members ?? []) : []
  const excluded = members.filter(({ peer }) => !isInAudience(requester.contacts, rulesOf(requester, job), peer))
  return excluded.length === 0 ? {} : { noLongerAllowed: excluded.map(({ name }) => name) }
}

/**
 * The differences that providers do not report: those that were known at the submission, and, for a job that sent no
 * declarations, those that follow from its plan.
 */
function plannedChanges(job: Job, record: JobRecord | undefined): string[] | undefined {
  const isChecked = record?.isDeclared === true
  const changes = [
    ...(record?.localChanges ?? []),
    ...concessionChanges(job),
    (job.lostConda ?? record?.lostConda) && LOST_CONDA,
    ...(record?.packageChanges ?? []),
    !isChecked &&
      job.lostPackages !== undefined &&
      `none of the project's packages: ${job.lostPackages.split('\n', 1)[0]}`,
    !isChecked && pythonChange(job)
  ].filter((change) => typeof change === 'string')
  return changes.length === 0 ? undefined : changes
}

function concessionChanges({ concessions = {}, plan }: Job): string[] {
  const { pypiTorch, driverBelow } = concessions
  const drivers = plan.flatMap(({ role, versions }) => (role === 'member' && versions.driver) || [])
  const oldDriver = drivers.find((driver) => !meetsMinVersion(driver, driverBelow))
  return [
    ...(pypiTorch === true ? ["PyPI's build of torch instead of yours"] : []),
    ...(oldDriver === undefined
      ? []
      : [`driver ${oldDriver} instead of ${driverBelow}, which some kernels of vLLM need`])
  ]
}

function pythonChange({ projectPython, plan, spec }: Job): string | undefined {
  const versions = plan.map((row) => row.versions)
  if (projectPython === undefined || versions[0] === undefined) return undefined
  const python = sharedPython(versions, spec.needs) || minorVersion(versions[0].python)
  return python === projectPython ? undefined : `python ${python} instead of ${projectPython}`
}

const STATES_AWAITING_LEAD: readonly JobState[] = [
  JobState.forming,
  JobState.running,
  JobState.finishing,
  JobState.fetching
]

function unreachableView(
  { state, spec }: Job,
  { unreachableSinceAt, outdatedLead }: JobLive
): Pick<JobView, 'unreachableSinceAt' | 'outdatedLead' | 'mayRestart'> {
  if (!STATES_AWAITING_LEAD.includes(state)) return {}
  if (outdatedLead !== undefined) return { outdatedLead: outdatedLead.have }
  if (unreachableSinceAt === undefined) return {}
  return { unreachableSinceAt, ...(spec.needs.minNodes > 0 && { mayRestart: true }) }
}

function waitingView({ state }: Job, { waits }: JobLive): Pick<JobView, 'waiting'> {
  if (waits === undefined || (state !== JobState.waiting && state !== JobState.offered)) return {}
  return { waiting: { ...waits, why: busyText(waits) } }
}

/**
 * Why the job cannot pay any provider. Uses the last finished search, so that the reason stays visible while the next
 * one runs.
 */
function unpayableView({ state, funnel, spec }: Job): Pick<JobView, 'unpayable'> {
  const isSearching = state === JobState.waiting || state === JobState.offered
  if (!isSearching || (funnel.refused[RefusalCode.busy] ?? 0) > 0) return {}
  const refusal = refusalExample(funnel, RefusalCode.price)
  return omitUndefined({ unpayable: obstacleText({ ...refusal, limitUnit: limitUnitOf(spec.needs) }) })
}

/** Adds the currency to a price refusal, whose text gives amounts only. */
function withLimitUnit<Row extends { code: string }>(row: Row, { spec }: Job): Row {
  return row.code === RefusalCode.price ? { ...row, ...omitUndefined({ limitUnit: limitUnitOf(spec.needs) }) } : row
}

/** The latest progress report. A number that is not finite becomes null, because JSON cannot represent it. */
function progressOf(last: JobProgress | undefined): Pick<JobView, 'progress'> {
  if (last === undefined) return {}
  const { peer, step, metrics, at } = last
  const finite = Object.entries(metrics).map(([name, value]) => [name, Number.isFinite(value) ? value : null])
  return { progress: { peer, step, at, metrics: Object.fromEntries(finite) as Record<string, number | null> } }
}

/**
 * The provider counts at each stage of the search. Live while bids are being collected, and afterwards as stored in the
 * job.
 */
function funnelView(job: Job, live: JobLive): JobFunnel {
  const funnel: Funnel =
    job.state === 'offered' ? funnelOf(live, Object.keys(live.bids).length, job.spec.needs) : job.funnel
  const refused = Object.entries(funnel.refused).map(([code, count]) => ({
    code,
    count: code === RefusalCode.busy ? withoutPools(count, funnel) : count,
    ...refusalExample(funnel, code as RefusalCode)
  }))
  const { seen, matched, asked, answered, bids } = funnel
  return {
    seen,
    matched,
    asked,
    answered,
    bids,
    ...omitUndefined({ pools: funnel.pools, shortfall: job.funnel.shortfall, backfillMs: funnel.backfillMs }),
    refusals: [
      ...[...refused.filter(({ count }) => count > 0), ...(funnel.unfit ?? [])].map((row) =>
        withDriverReason(withLimitUnit(row, job), job.spec.driverReason)
      ),
      ...versionRefusals(funnel),
      ...udpRefusals(funnel)
    ]
  }
}

/** The protocol counts each pool as a busy provider. Users see a pool as busy only at its limit. */
function withoutPools(busy: number, { pools = [], bids }: Funnel): number {
  const full = pools.filter(({ room, problem }) => room === 0 && problem === undefined && bids === 0)
  return Math.max(full.length, busy - pools.length)
}

/** Appends why the job needs a newer driver or another GPU, if its requirements file is the cause. */
function withDriverReason(
  row: JobFunnel['refusals'][number],
  reason: string | undefined
): JobFunnel['refusals'][number] {
  if ((row.code !== RefusalCode.driver && row.code !== RefusalCode.gpuCompute) || reason === undefined) return row
  return { ...row, example: [row.example, reason].filter((text) => text !== '').join('; ') }
}

/** Bids that were excluded because their versions differ from those of the other members. */
function versionRefusals({ excludedByVersions: count }: Funnel): JobFunnel['refusals'] {
  const example =
    'all providers of a job need the same minor versions of Ray and Python; with --requirements, those without uv also need the same architecture'
  return count === 0 ? [] : [{ code: RefusalCode.versions, count, example }]
}

/** Bids that were excluded because no tunnel can connect their providers to the other members. */
function udpRefusals({ excludedByUdp: count = 0 }: Funnel): JobFunnel['refusals'] {
  return count === 0 ? [] : [{ code: RefusalCode.udp, count, example: '' }]
}

/** The leases of this provider that still occupy units. */
export function leaseViews(state: PeerState): LeaseView[] {
  return Object.values(state.provider.table.leases)
    .filter(({ phase }) => takesUnits(phase))
    .map(({ job, attempt, epoch, requester, name, phase, grant: { units, priceMicroPerGpuHour, payment } }) => {
      const identity = { job, attempt, epoch, requester, phase: leasePhase(phase) }
      return { ...identity, units, priceMicroPerGpuHour, name, ...omitUndefined({ payment }) }
    })
}

function leasePhase(phase: LeasePhase): LeaseView['phase'] {
  if (phase === LeasePhase.held) return 'held'
  if (isRunning(phase)) return 'started'
  return phase === LeasePhase.stopping ? 'ending' : 'leased'
}

/** The units that are held or leased now. */
export function leasedUnits({ provider }: PeerState): Set<UnitId> {
  const rows = Object.values(provider.table.leases).filter(({ phase }) => takesUnits(phase))
  return new Set(rows.flatMap(({ grant }) => grant.units.map(({ unit }) => wholeUnitOf(unit))))
}
