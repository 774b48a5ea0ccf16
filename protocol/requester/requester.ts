/**
 * The requester's state machine. It takes each job through offer, plan, award, commit, run and result (README, sections
 * 5, 9 and 10). All commitments are journaled, so the volatile state may be lost at any time.
 */
import { emptyLedger } from '../reputation/ledger.ts'
import type { Command, Input, Report } from '../inputs.ts'
import type { Decision, Moment } from '../state-machine.ts'
import type { Message, MessageOf, MessageType, Signed } from '../messages/messages.ts'
import { EndCause, RefusalCode } from '../messages/messages.ts'
import { restartWhenEnded, onMembers } from './running/recovery.ts'
import { failAttempt, repeatWithdrawal } from './attempt.ts'
import { applyRequester } from './apply.ts'
import { deferJob, offerDeferred, refuseDeferred } from './placing/deferred.ts'
import { onFree } from './placing/free.ts'
import { onQueued } from './queues.ts'
import {
  onAwardRefused,
  onAwardTimeout,
  onAwardUnreachable,
  onGrant,
  onGrantsGrace,
  repeatAwards
} from './placing/award.ts'
import { onCommitRefused, onCommitTimeout, onFormingTimeout, onLease, repeatCommit } from './placing/commit.ts'
import { onContacts, onJobRules } from './placing/contacts.ts'
import * as finishing from './running/finishing.ts'
import { forgetJob, forgottenRecord } from './forget.ts'
import { GPUS_IN_USE_TIMER, stateGpusInUse, watchGpusInUse } from './limits/gpus-in-use.ts'
import { limitsGpus } from '../provider-settings.ts'
import { onIntroduction } from './introductions.ts'
import { gangOf, type Job } from './job.ts'
import { JobState } from './job-states.ts'
import { onLeadAnswer, onLeaseEnd } from './running/lease-ends.ts'
import { createContext, type RequesterOptions } from './options.ts'
import { outcomeOf } from '../messages/make.ts'
import { parseTimerKey, type TimerName } from './phases.ts'
import { onConfirm, onPlanStale } from './placing/plan.ts'
import { onProgress } from './running/progress.ts'
import type { RequesterRecord } from './records.ts'
import { onPeersRemoved } from './removal/removal.ts'
import { restartJobs } from './restart.ts'
import { onHeartbeat, onRenewAsk, onStarted, renewLeases, renewOverdue } from './running/running.ts'
import {
  awaitStart,
  noteAbsence,
  noteSlowLead,
  onHeard,
  onLeadOverdue,
  watchMembers,
  watchRestore
} from './running/silence.ts'
import { onStandbyCandidates, probeTargets } from './running/probes.ts'
import { noteIfBack } from './running/unreachable.ts'
import { initialRequester, type RequesterState } from './state.ts'
import { replaceMember } from './running/replace.ts'
import { onFasterCandidates, onQuickerBid, onStepsMeasured } from './running/slow-member.ts'
import { repeatStop, stopJob } from './running/stop.ts'
import { Transition } from './transition.ts'
import { extendWait } from './waiting.ts'
import { nextAttempt } from './placing/next-attempt.ts'
import { onScalars } from './running/scalars.ts'
import { onSyncStatus } from './running/sync.ts'
import {
  onRecruitBid,
  onRecruitCandidates,
  onRecruitGrant,
  recruit,
  onRecruitPool,
  onRecruitRefused
} from './running/recruit.ts'
import { repeatAmendment } from './running/amendment.ts'
import { extendTerm, onTermAnswer, repeatTermAsk } from './running/term.ts'
import { DEPOSITS_TIMER, retryDeposits } from './running/deposit-delay.ts'
import { onChannel, onPolicy } from './running/paying.ts'
import { noteGoneLead } from './running/outage.ts'
import {
  closeBids,
  onBid,
  onCandidates,
  onNeighbors,
  onOfferRefused,
  onTurnedAway,
  onOfferUnreachable,
  onPoolStatus,
  onWindow
} from './placing/bidding.ts'
import { repeatOffer, submitJob } from './placing/offer.ts'
import { onOutdatedProvider } from './update/outdated.ts'

/** The returned object holds no state. Its timer keys begin with `requester/`. */
export function createRequester(options: RequesterOptions) {
  const context = createContext(options)
  return {
    initial: initialRequester,
    apply: applyRequester,
    decide(
      state: RequesterState,
      input: Input,
      at: Moment,
      reputation = emptyLedger()
    ): Decision<RequesterState, RequesterRecord> {
      const transition = new Transition(state, at, context, reputation)
      handle(transition, input)
      watchGpusInUse(transition, state)
      return transition
    }
  }
}

function handle(transition: Transition, input: Input): void {
  switch (input.type) {
    case 'message':
      return onMessage(transition, input.message)
    case 'timer':
      return onTimer(transition, input.key)
    case 'command':
      return onCommand(transition, input.command)
    case 'report':
      return routeReport(transition, input.report)
    case 'restarted':
      restartJobs(transition)
      return noteAbsence(transition)
    case 'peerDown':
      return undefined
  }
}

function onCommand(transition: Transition, command: Command): void {
  switch (command.type) {
    case 'submitJob':
      return submitJob(transition, command)
    case 'deferJob':
      return deferJob(transition, command)
    case 'offerDeferred':
      return offerDeferred(transition, command)
    case 'refuseDeferred':
      return refuseDeferred(transition, command.job, command.detail)
    case 'confirmPlan':
      return onConfirm(transition, command.job, command.accept)
    case 'stopJob':
      return stopJob(transition, command.job)
    case 'extendWait':
      return extendWait(transition, command.job, command.waitMs)
    case 'extendTerm':
      return extendTerm(transition, command.job, command.termMs)
    case 'replaceMember':
      return replaceMember(transition, command.job, command.peer, command.now)
    case 'forgetJob':
      return forgetJob(transition, command.job)
    case 'setProvider': {
      const { addrs, closedBy } = command.settings
      // A job may wait for this node's own machine to open.
      const offering = command.settings.offering || closedBy !== undefined
      const change = { addrs, offering, hasGpuLimit: limitsGpus(command.settings) }
      return transition.record({ type: 'requester/viewChanged', volatile: true, change })
    }
    case 'eraseJob':
    case 'endLeases':
    case 'reclaim':
    case 'refuseJob':
      return undefined
  }
}

/** Message handlers. A requester ignores all other types. */
const ON_MESSAGE: { readonly [T in MessageType]?: (transition: Transition, message: MessageOf<T>) => void } =
  Object.freeze({
    bid(transition: Transition, message: MessageOf<'bid'>) {
      onRecruitBid(transition, message)
      onQuickerBid(transition, message)
      onBid(transition, message)
    },
    free: onFree,
    poolStatus(transition: Transition, message: MessageOf<'poolStatus'>) {
      onRecruitPool(transition, message)
      onPoolStatus(transition, message)
    },
    introduction: onIntroduction,
    leaseGrant(transition: Transition, message: MessageOf<'leaseGrant'>) {
      onRecruitGrant(transition, message)
      onGrant(transition, message)
    },
    lease: onLease,
    refusal: onRefusal,
    started: onStarted,
    heartbeat: onHeartbeat,
    progress: onProgress,
    scalars: onScalars,
    members: onMembers,
    syncStatus: onSyncStatus,
    renewAsk: onRenewAsk,
    termAnswer: onTermAnswer,
    withdrawn: onLeadAnswer,
    finish: finishing.onFinish,
    leaseEnd: onLeaseEnd,
    result: finishing.onResult
  })

function onMessage(transition: Transition, message: Signed<Message>): void {
  const handle = ON_MESSAGE[message.body.type] as
    | ((transition: Transition, message: Signed<Message>) => void)
    | undefined
  noteIfBack(transition, message)
  handle?.(transition, message)
}

/** Routes a Refusal. A Release or StatusAsk for an unknown job is refused with `of: 'commit'`. */
function onRefusal(transition: Transition, message: MessageOf<'refusal'>): void {
  const job = transition.state.jobs[message.body.job]
  if (job === undefined) return
  if (message.body.of === 'jobOffer') {
    onRecruitRefused(transition, message)
    onQueued(transition, job, message)
    onTurnedAway(transition, job, message)
    return onOfferRefused(transition, message)
  }
  if (message.body.field === 'poolProvider') return finishing.onLeadGone(transition, job, message)
  if (job.state === JobState.withdrawing) return onLeadAnswer(transition, message)
  if (job.state === JobState.running && probeTargets(transition, job).includes(message.from))
    return onHeard(transition, job, message.from)
  if (job.state === JobState.forming && probeTargets(transition, job).includes(message.from))
    onHeard(transition, job, message.from)
  if (message.body.of === 'award') return onAwardRefused(transition, message)
  if (job.state === JobState.committing) return onCommitRefused(transition, message)
  if (message.body.code === RefusalCode.unknown) onStatusRefused(transition, job, message)
}

/** The lead (`driver`) does not know the attempt, so the attempt is not running there. */
function onStatusRefused(transition: Transition, job: Job, message: { from: string; body: { attempt: number } }): void {
  if (message.body.attempt !== job.attempt || gangOf(job)?.driver !== message.from) return
  const detail = 'it does not know the attempt'
  if (job.state === JobState.forming) {
    const outcome = outcomeOf(EndCause.notStarted, detail, message.from)
    return failAttempt(transition, job.job, { outcome, soft: [message.from], hard: [], counted: true, settled: true })
  }
  finishing.loseLead(transition, job.job, EndCause.driverLost, detail)
}

function routeReport(transition: Transition, report: Report): void {
  if (report.type === 'paymentPolicy' || report.type === 'wallet' || report.type === 'trust') {
    onPolicy(transition, report)
    return renewOverdue(transition)
  }
  if (report.type === 'channelRead' || report.type === 'channelFailed') return onChannel(transition, report)
  if (report.type === 'peersRemoved') return onPeersRemoved(transition, report)
  if (report.type === 'woke') noteAbsence(transition)
  onReport(transition, report)
}

function onReport(transition: Transition, report: Report): void {
  if (report.type === 'candidates') {
    onRecruitCandidates(transition, report)
    onFasterCandidates(transition, report)
    onStandbyCandidates(transition, report)
    return onCandidates(transition, report)
  }
  if (report.type === 'neighbors') return onNeighbors(transition, report)
  if (report.type === 'resultFetched') return finishing.onResultFetched(transition, report)
  if (report.type === 'stepsMeasured') return onStepsMeasured(transition, report)
  if (report.type === 'contacts') return onContacts(transition, report.contacts)
  if (report.type === 'jobRules') return onJobRules(transition, report.job, report.rules)
  if (report.type === 'outdated') return onOutdatedProvider(transition, report)
  if (report.type === 'peerSlow') return noteSlowLead(transition, report.peer)
  if (report.type === 'peerGone') return noteGoneLead(transition, report.peer)
  const change = stateChangeFrom(report, transition.at)
  if (change !== undefined) return transition.record({ type: 'requester/viewChanged', volatile: true, change })
  if (report.type !== 'unreachable') return undefined
  const job = transition.state.jobs[report.job]
  if (job?.attempt !== report.attempt) return undefined
  if (report.messageType === 'jobOffer' && job.state === JobState.offered)
    return onOfferUnreachable(transition, job, report.peer)
  if (report.messageType === 'award' && job.state === JobState.awarding)
    return onAwardUnreachable(transition, job, report.peer)
}

function stateChangeFrom(report: Report, at: Moment): Partial<RequesterState> | undefined {
  if (report.type === 'woke') return { wokeMonoMs: at.monoMs }
  if (report.type === 'networkSize') return { networkNodes: report.nodes }
  if (report.type === 'pastFailures') return { pastFailures: report.failures }
  if (report.type === 'pastLinks') return { pastLinks: report.links }
  return report.type === 'pastRuns' ? { pastRuns: report.runs } : undefined
}

function onTimer(transition: Transition, key: string): void {
  if (key === GPUS_IN_USE_TIMER) return stateGpusInUse(transition)
  if (key === DEPOSITS_TIMER) return retryDeposits(transition)
  const { job: id = '', name } = parseTimerKey(key) ?? {}
  const job = transition.state.jobs[id]
  if (name !== undefined && job !== undefined) ON_TIMER[name](transition, job)
}

type JobHandler = (transition: Transition, job: Job) => void

const ON_TIMER: Readonly<Record<TimerName, JobHandler>> = Object.freeze({
  phase: (transition, job) => ON_PHASE_TIMEOUT[job.state](transition, job),
  repeat: (transition, job) => ON_REPEAT[job.state]?.(transition, job),
  window: (transition, job) => (job.state === JobState.offered ? onWindow(transition, job) : undefined),
  grants: (transition, job) => (job.state === JobState.awarding ? onGrantsGrace(transition, job) : undefined),
  watch(transition, job) {
    if (job.state === JobState.forming) return watchRestore(transition, job)
    repeatAmendment(transition, job)
    watchMembers(transition, job)
    repeatTermAsk(transition, transition.job(job.job))
    recruit(transition, transition.job(job.job))
  },
  renew: renewLeases
})

/** What happens when a state lasts too long. */
const ON_PHASE_TIMEOUT: Readonly<Record<JobState, JobHandler>> = Object.freeze({
  waiting: (transition, job) =>
    job.waitsFor === undefined ? nextAttempt(transition, job.job) : transition.startPhaseTimer(job.job),
  offered: (transition, { job }) => closeBids(transition, job),
  planned: onPlanStale,
  awarding: onAwardTimeout,
  committing: onCommitTimeout,
  forming: (transition, job) => (awaitStart(transition, job) ? undefined : onFormingTimeout(transition, job)),
  withdrawing: (transition, job) => finishing.attemptOver(transition, job, outcomeOf(EndCause.released, '')),
  running: (transition, job) =>
    onLeadOverdue(transition, job, EndCause.termOver, job.stopAsked ? 'it did not stop in time' : 'its term is over'),
  finishing: (transition, job) =>
    onLeadOverdue(transition, job, EndCause.driverLost, 'its result did not come in time'),
  fetching: finishing.onFetchTimeout,
  salvaging: (transition, { job }) => finishing.salvageWhenDone(transition, job, true),
  ended: (transition, job) => transition.record(forgottenRecord(job))
})

/** Retransmits each state's unanswered requests. */
const ON_REPEAT: Readonly<Partial<Record<JobState, JobHandler>>> = Object.freeze({
  offered: repeatOffer,
  awarding: repeatAwards,
  committing: repeatCommit,
  forming: finishing.repeatStatus,
  finishing: finishing.repeatStatus,
  withdrawing: repeatWithdrawal,
  running: repeatStop,
  fetching: finishing.fetchResult,
  salvaging(transition, job) {
    finishing.repeatSalvage(transition, job)
    restartWhenEnded(transition, transition.job(job.job))
  }
})
