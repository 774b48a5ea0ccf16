/** The requester's reducer, the only place where its state changes. */
import { emptyFunnel, type Funnel } from '../market/funnel.ts'
import type { JobId, PeerId } from '../messages/messages.ts'
import { pairOf, withPair } from './apart.ts'
import { type Gang, type Job, applyAlternative, applyFallback, termOf, withTerm } from './job.ts'
import { endKey } from './job.ts'
import { withLosses, withFormerStay } from './losses.ts'
import { JobState, nextJobState } from './job-states.ts'
import type { Accounted, Judged, RequesterDurable, RequesterRecord, RequesterVolatile } from './records.ts'
import { RECORD_EVENTS } from './records.ts'
import { emptyLive, type JobLive, liveOf, type RequesterState } from './state.ts'
import { asSplit, asUnsplit, isSplit } from './split.ts'
import { withMembers } from '../messages/roster.ts'

/**
 * The timeout of a deferred job, which is one that waits for other jobs. The timeout is renewed when it fires, because
 * those jobs end by themselves.
 */
const DEFERRED_MS = 2 ** 31 - 1

/** The state after a record. A record about an unknown job has no effect. */
export function applyRequester(state: RequesterState, record: RequesterRecord): RequesterState {
  if ('volatile' in record) return applyVolatile(state, record)
  if (record.type === 'requester/accounted') return applyAccounted(state, record)
  const change = changeOf(state, record)
  if (change === undefined) return state
  const { id, job } = change
  if (job === undefined)
    return { ...state, jobs: omit(state.jobs, id), live: omit(state.live, id), progress: omit(state.progress, id) }
  const next = { ...state, jobs: { ...state.jobs, [id]: job } }
  return job.state === JobState.ended ? { ...next, live: omit(next.live, id) } : next
}

/**
 * The state after many records, the same as with `applyRequester` for each. It copies the tables only once: in a replay
 * of 10,000 records of 400 jobs, copying them for each record took two thirds of the time.
 */
export function applyAllRequester(state: RequesterState, records: readonly RequesterRecord[]): RequesterState {
  const jobs: Record<JobId, Job> = { ...state.jobs }
  let draft: RequesterState = { ...state, jobs }
  for (const record of records) {
    if ('volatile' in record || record.type === 'requester/accounted') {
      draft = applyRequester(draft, record)
      continue
    }
    const change = changeOf(draft, record)
    if (change === undefined) continue
    const { id, job } = change
    if (job === undefined) delete jobs[id]
    else jobs[id] = job
    if (job === undefined && draft.progress[id] !== undefined) draft = { ...draft, progress: omit(draft.progress, id) }
    const isOver = job === undefined || job.state === JobState.ended
    if (isOver && draft.live[id] !== undefined) draft = { ...draft, live: omit(draft.live, id) }
  }
  return draft
}

/**
 * The change that a durable record makes to a job, or undefined if there is none. The returned `job` is undefined if
 * the job is to be removed.
 */
function changeOf(
  { jobs }: Pick<RequesterState, 'jobs'>,
  record: RequesterDurable
): { id: JobId; job: Job | undefined } | undefined {
  const id = record.job
  if (record.type === 'requester/submitted')
    return { id, job: { ...newJob(record), ...(record.readyAt !== undefined && { readyAt: record.readyAt }) } }
  if (record.type === 'requester/deferred')
    return { id, job: { ...newJob(record), waitsFor: record.waitsFor, waitMs: DEFERRED_MS } }
  if (record.type === 'requester/forgotten') return { id, job: undefined }
  const job = jobs[id]
  if (job === undefined) return undefined
  const event = RECORD_EVENTS[record.type]
  const nextState = event === undefined ? job.state : nextJobState(job.state, event)
  return nextState === undefined ? undefined : { id, job: { ...applyJob(job, record), state: nextState } }
}

function withPrices(job: Job, { prices }: Funnel): Job {
  return prices === undefined ? job : { ...job, spec: { ...job.spec, prices } }
}

function applyJob(job: Job, record: RequesterDurable): Job {
  switch (record.type) {
    case 'requester/waitExtended':
      return { ...job, spec: { ...job.spec, waitMs: record.waitMs } }
    case 'requester/termAsked':
      return withGang(job, record.attempt, (gang) => ({
        ...longestTermFields(gang, Math.max(gang.terms.termMs, record.termMs)),
        termAsk: { number: record.number, termMs: record.termMs, agreedMs: termOf(job) }
      }))
    case 'requester/termSettled':
      return applyTermSettled(job, record)
    case 'requester/offered':
      return { ...(record.isSplit ? asSplit(job) : asUnsplit(job)), attempt: record.attempt, plan: [], awards: [] }
    case 'requester/planned':
      return {
        ...withPrices(isSplit(job) ? asSplit(job, record.plan.length) : job, record.funnel),
        attempt: record.attempt,
        plan: record.plan,
        awards: [],
        funnel: record.funnel,
        ...withFitting(
          job,
          record.plan.map(({ peer }) => peer)
        ),
        ...(record.nodes === undefined ? {} : { chosen: record.nodes })
      }
    case 'requester/awarded':
      return { ...job, awards: record.peers, replans: 0 }
    case 'requester/committed':
      return applyCommitted(job, record)
    case 'requester/leased':
      return withGang(job, record.attempt, (gang) => ({ leased: { ...gang.leased, [record.peer]: record.commit } }))
    case 'requester/formed':
      return { ...job, commit: undefined }
    case 'requester/started':
      return { ...withGang(job, record.attempt, () => ({ startedAt: record.at })), commit: undefined }
    case 'requester/startSeen':
      return withGang(job, record.attempt, () => ({ startedAt: record.at }))
    case 'requester/renewed':
      return withGang(job, record.attempt, (gang) => ({
        renewNumber: record.number,
        elapsedMs: record.elapsedMs,
        unitMs: { ...gang.unitMs, ...record.unitMs },
        ...(record.unitMsBeforeGrace && { unitMsBeforeGrace: record.unitMsBeforeGrace }),
        ...(record.headway === undefined ? {} : { headway: record.headway }),
        ...(record.headway?.step ? { firstStepMs: gang.firstStepMs ?? record.elapsedMs } : {})
      }))
    case 'requester/withdrawn':
      return {
        ...job,
        commit: undefined,
        lastFailure: record.failure,
        ...failureFields(job, record),
        ...withPair(job, pairOf(job, record.attempt, record.failure))
      }
    case 'requester/failed':
      return {
        ...withPrices(job, record.funnel),
        ...failureFields(job, record),
        commit: undefined,
        lastFailure: record.failure ?? job.lastFailure,
        replans: job.replans + (record.replanned ? 1 : 0),
        waitMs: record.waitMs,
        ...(record.busyAt !== undefined && { lastBusy: { at: record.busyAt, attempt: record.attempt } }),
        funnel: record.funnel,
        ...(record.failure === undefined ? {} : withPair(job, pairOf(job, record.attempt, record.failure))),
        // For a split model, a provider that has memory for one layer does not show that the whole model fits.
        ...(isSplit(job) ? {} : withFitting(job, record.busy ?? [])),
        ...(record.restart === true ? afterRestart(job) : {})
      }
    case 'requester/relaxed':
      return record.alternative === undefined
        ? applyFallback(asUnsplit(job), record)
        : applyAlternative(asUnsplit(job), record.attempt, record.alternative)
    case 'requester/stopAsked':
      return {
        ...job,
        stopAsked: true,
        ...(record.unpaid !== undefined && { unpaid: record.unpaid }),
        ...(record.unpaidCode !== undefined && { unpaidCode: record.unpaidCode })
      }
    case 'requester/finished':
      return { ...job, commit: undefined, finish: record.outcome, ...progressFields(record) }
    case 'requester/lost':
      return applyLost(job, record)
    case 'requester/replacing':
      return withGang(job, record.attempt, () => ({ replacing: record.replacing }))
    case 'requester/recruited':
      return applyRecruited(job, record)
    case 'requester/amended':
      return applyAmended(job, record)
    case 'requester/joined':
      return withGang(job, record.attempt, ({ members }) => ({
        members: members.map((each) => (each.peer === record.peer ? { ...each, hasJoined: true } : each))
      }))
    case 'requester/synced':
      return withGang(job, record.attempt, () => ({ sync: record.sync }))
    case 'requester/membersLost':
      return withGang(job, record.attempt, (gang) =>
        withLosses(gang, record.lost, record.at, record.replaced && { replaced: true })
      )
    case 'requester/resulted':
      return { ...job, commit: undefined, result: record.result, ...progressFields(record) }
    case 'requester/leaseEnded': {
      const { peer, end } = record.ended
      const ends = { ...job.ends, [endKey(record.attempt, peer)]: record.ended }
      return { ...job, ends, ...withPair(job, pairOf(job, record.attempt, { ...end, peer })) }
    }
    case 'requester/ended':
      return {
        ...withPrices(job, record.funnel),
        commit: undefined,
        outcome: record.outcome,
        accepted: record.accepted,
        missing: record.missing,
        ...(record.awaitsFiles === true ? { awaitsFiles: true } : {}),
        funnel: record.funnel,
        endedAt: record.at
      }
    case 'requester/resultCame':
      return { ...job, result: record.result, missing: record.result.outputs, awaitsFiles: true }
    case 'requester/filesCame':
      return { ...job, missing: record.missing, awaitsFiles: undefined }
    case 'requester/submitted':
    case 'requester/deferred':
    case 'requester/forgotten':
      return job
  }
}

function applyTermSettled(job: Job, record: Extract<RequesterRecord, { type: 'requester/termSettled' }>): Job {
  const { attempt, termMs, longestMs } = record
  return withGang(withTerm(job, Math.max(termMs, job.spec.needs.termMs)), attempt, (gang) => ({
    ...longestTermFields(gang, longestMs),
    ...(gang.termAsk && { termAsk: { ...gang.termAsk, agreedMs: termMs, isSettled: true } }),
    // Members that are added later take their term from the Commit.
    ...(gang.commit && { commit: { ...gang.commit, terms: { ...gang.commit.terms, termMs } } })
  }))
}

function longestTermFields({ terms }: Gang, termMs: number): Partial<Gang> {
  const maxSilenceMs = termMs + terms.retentionMs
  return { terms: { ...terms, termMs }, ...(terms.unattended === true && { maxSilenceMs }) }
}

function applyAccounted(state: RequesterState, record: Accounted): RequesterState {
  const { spent, channels } = state.accounts ?? {}
  const bookedIn = record.bookedIn ?? state.accounts?.bookedIn
  const accounts = { spent: { ...spent, ...record.spent }, channels: { ...channels, ...record.channels } }
  return { ...state, accounts: { ...accounts, ...(bookedIn && { bookedIn }) } }
}

function applyVolatile(state: RequesterState, record: RequesterVolatile): RequesterState {
  if (record.type === 'requester/viewChanged') return { ...state, ...record.change }
  const job = state.jobs[record.job]
  if (job === undefined || job.state === JobState.ended) return state
  if (record.type === 'requester/progressed')
    return { ...state, progress: { ...state.progress, [record.job]: record.progress } }
  const live = liveOf(state, record.job)
  const next =
    record.type === 'requester/liveChanged'
      ? { ...live, ...record.change }
      : { ...resetOnStateEntry(live, job), enteredMonoMs: record.monoMs, tries: 0 }
  return { ...state, live: { ...state.live, [record.job]: next } }
}

/**
 * Resets volatile state when a job enters a new state: an offer starts a new search, and Awards start a new round of
 * responses.
 */
function resetOnStateEntry(live: JobLive, job: Job): JobLive {
  if (job.state === JobState.offered) {
    const { waits, queuedAt, claimedAt, introducing, demanded, turnSinceAt, foundBusy, parked } = live
    return {
      ...emptyLive(),
      ...(waits && { waits }),
      ...(queuedAt && { queuedAt }),
      ...(claimedAt && { claimedAt }),
      ...(foundBusy && { foundBusy }),
      ...(parked && { parked }),
      ...(turnSinceAt && { turnSinceAt }),
      ...(introducing && { introducing }),
      ...(demanded && { demanded })
    }
  }
  if (job.state === JobState.awarding)
    return {
      ...live,
      refused: {},
      unreachable: [],
      grants: {},
      ...(live.waits && { waits: undefined }),
      ...(live.parked && { parked: undefined }),
      ...(live.demanded && { demanded: undefined }),
      ...(live.outdatedLead && { outdatedLead: undefined }),
      ...(live.unreachableSinceAt !== undefined && { unreachableSinceAt: undefined })
    }
  return live
}

function newJob(record: Extract<RequesterRecord, { type: 'requester/submitted' | 'requester/deferred' }>): Job {
  return {
    job: record.job,
    spec: record.spec,
    trace: record.trace,
    submittedAt: record.at,
    endedAt: undefined,
    state: JobState.waiting,
    attempt: 0,
    failures: 0,
    lastFailure: undefined,
    stopAsked: false,
    waitMs: 0,
    excluded: {},
    replans: 0,
    plan: [],
    awards: [],
    commit: undefined,
    gangs: {},
    nextIndex: 1,
    funnel: emptyFunnel(),
    finish: undefined,
    result: undefined,
    ends: {},
    outcome: undefined,
    accepted: '',
    missing: []
  }
}

function applyCommitted(job: Job, record: Extract<RequesterRecord, { type: 'requester/committed' }>): Job {
  const last = Math.max(...record.gang.members.map((member) => member.index))
  return { ...job, commit: record.commit, gangs: { ...job.gangs, [record.attempt]: record.gang }, nextIndex: last + 1 }
}

function applyRecruited(job: Job, { attempt, row }: Extract<RequesterRecord, { type: 'requester/recruited' }>): Job {
  return {
    ...withGang(job, attempt, ({ recruits = [] }) => ({ recruits: [...recruits, row.peer] })),
    plan: [...job.plan.filter(({ peer }) => peer !== row.peer), row],
    awards: [...new Set([...job.awards, row.peer])]
  }
}

function applyAmended(
  job: Job,
  { attempt, commit, added }: Extract<RequesterRecord, { type: 'requester/amended' }>
): Job {
  const { head, driver, delegates } = commit
  const cleared = added.reduce((next, { peer }) => withFormerStay(next, attempt, peer), job)
  return {
    ...withGang(cleared, attempt, ({ members }) => ({
      commit,
      head,
      driver,
      delegates,
      members: withMembers(members, added)
    })),
    nextIndex: job.nextIndex + added.length
  }
}

/**
 * Applies the loss of the lead, or the lead's report that the attempt is lost. If the job restarts (`again`), the
 * failed peer is marked as lost.
 */
function applyLost(job: Job, record: Extract<RequesterRecord, { type: 'requester/lost' }>): Job {
  const { outcome, attempt, again, at = 0, replaced } = record
  const replacedField = replaced === true ? { replaced } : {}
  const marked = again === true ? withGang(job, attempt, (gang) => withLosses(gang, [outcome], at, replacedField)) : job
  return { ...marked, finish: outcome, ...progressFields(record), ...(again === true ? { again, lostAt: at } : {}) }
}

/** The record's best progress so far (`headway`), and its count of restarts without progress (`fruitless`). */
function progressFields({ headway, fruitless }: Judged): Judged {
  return { ...(headway === undefined ? {} : { headway }), ...(fruitless === undefined ? {} : { fruitless }) }
}

function afterRestart(job: Job): Pick<Job, 'restarts' | 'loss' | 'again' | 'finish' | 'failures'> {
  const { finish: loss } = job
  return { restarts: (job.restarts ?? 0) + 1, ...(loss ? { loss } : {}), again: false, finish: undefined, failures: 0 }
}

function failureFields(
  job: Job,
  record: { counted: boolean; excluded: Job['excluded'] }
): Pick<Job, 'failures' | 'excluded'> {
  return { failures: job.failures + (record.counted ? 1 : 0), excluded: record.excluded }
}

function withGang(job: Job, attempt: number, change: (gang: Gang) => Partial<Gang>): Job {
  const gang = job.gangs[attempt]
  return gang === undefined ? job : { ...job, gangs: { ...job.gangs, [attempt]: { ...gang, ...change(gang) } } }
}

function omit<V>(map: Readonly<Record<string, V>>, key: string): Record<string, V> {
  const { [key]: _, ...rest } = map
  return rest
}

/** A single provider that fits is reason enough to keep waiting, so only a few are remembered. */
const MAX_FITTING = 16

/**
 * Remembers the latest providers that fit the job, so that a queued job keeps waiting while they are briefly offline.
 */
function withFitting({ fitting = [] }: Job, peers: readonly PeerId[]): Pick<Job, 'fitting'> {
  if (peers.every((peer) => fitting.includes(peer))) return {}
  return { fitting: [...new Set([...peers, ...fitting])].slice(0, MAX_FITTING) }
}
