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
import { onIntroduction } from './introductions.ts'
import { gangOf, type Job } from './job.ts'
import { JobState } from './job-states.ts'
import { onLeadAnswer, onLeaseEnd } from './running/lease-ends.ts'
import {
  closeBids,
  onBid,
  onCandidates,
  onOfferRefused,
  onOfferUnreachable,
  onPoolStatus,
  onWindow,
  repeatOffer,
  submitJob
} from './placing/offer.ts'
import { createContext, type RequesterOptions } from './options.ts'
import { outcomeOf } from '../messages/make.ts'
import { parseTimerKey, type TimerName } from './phases.ts'
import { onConfirm, onPlanStale } from './placing/plan.ts'
import { onProgress } from './running/progress.ts'
import type { RequesterRecord } from './records.ts'
import { restartJobs } from './restart.ts'
import { onHeartbeat, onRenewAsk, onStarted, renewLeases, renewOverdue } from './running/running.ts'
import { awaitStart, noteSlowLead, onHeard, onLeadOverdue, watchMembers, witnesses } from './running/silence.ts'
import { noteIfBack } from './running/unreachable.ts'
import { initialRequester, type RequesterState } from './state.ts'
import { replaceMember } from './running/replace.ts'
import { onOthers, onQuickerBid, onStepsMeasured } from './running/slow-member.ts'
import { repeatStop, stopJob } from './running/stop.ts'
import { Turn } from './turn.ts'
import { nextAttempt } from './placing/next-attempt.ts'
import { onScalars } from './running/scalars.ts'
import { onSyncStatus } from './running/sync.ts'
import { onRecruitBid, onRecruitCandidates, onRecruitGrant, recruit } from './running/recruit.ts'
import { repeatAmendment } from './running/amendment.ts'
import { DEPOSITS_TIMER, retryDeposits } from './running/deposit-delay.ts'
import { onChannel, onPolicy } from './running/paying.ts'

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
      const turn = new Turn(state, at, context, reputation)
      handle(turn, input)
      return turn
    }
  }
}

function handle(turn: Turn, input: Input): void {
  switch (input.type) {
    case 'message':
      return onMessage(turn, input.message)
    case 'timer':
      return onTimer(turn, input.key)
    case 'command':
      return onCommand(turn, input.command)
    case 'report':
      return routeReport(turn, input.report)
    case 'restarted':
      return restartJobs(turn)
    case 'peerDown':
      return undefined
  }
}

function onCommand(turn: Turn, command: Command): void {
  switch (command.type) {
    case 'submitJob':
      return submitJob(turn, command)
    case 'deferJob':
      return deferJob(turn, command)
    case 'offerDeferred':
      return offerDeferred(turn, command)
    case 'refuseDeferred':
      return refuseDeferred(turn, command.job, command.detail)
    case 'confirmPlan':
      return onConfirm(turn, command.job, command.accept)
    case 'stopJob':
      return stopJob(turn, command.job)
    case 'replaceMember':
      return replaceMember(turn, command.job, command.peer, command.now)
    case 'forgetJob':
      return forgetJob(turn, command.job)
    case 'setProvider': {
      const { addrs, offering } = command.settings
      return turn.record({ type: 'requester/viewChanged', volatile: true, change: { addrs, offering } })
    }
    case 'eraseJob':
    case 'endLeases':
      return undefined
  }
}

/** Message handlers. A requester ignores all other types. */
const ON_MESSAGE: { readonly [T in MessageType]?: (turn: Turn, message: MessageOf<T>) => void } = Object.freeze({
  bid(turn: Turn, message: MessageOf<'bid'>) {
    onRecruitBid(turn, message)
    onQuickerBid(turn, message)
    onBid(turn, message)
  },
  free: onFree,
  poolStatus: onPoolStatus,
  introduction: onIntroduction,
  leaseGrant(turn: Turn, message: MessageOf<'leaseGrant'>) {
    onRecruitGrant(turn, message)
    onGrant(turn, message)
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
  withdrawn: onLeadAnswer,
  finish: finishing.onFinish,
  leaseEnd: onLeaseEnd,
  result: finishing.onResult
})

function onMessage(turn: Turn, message: Signed<Message>): void {
  const handle = ON_MESSAGE[message.body.type] as ((turn: Turn, message: Signed<Message>) => void) | undefined
  noteIfBack(turn, message)
  handle?.(turn, message)
}

/** Routes a Refusal. A Release or StatusAsk for an unknown job is refused with `of: 'commit'`. */
function onRefusal(turn: Turn, message: MessageOf<'refusal'>): void {
  const job = turn.state.jobs[message.body.job]
  if (job === undefined) return
  if (message.body.of === 'jobOffer') {
    onQueued(turn, job, message)
    return onOfferRefused(turn, message)
  }
  if (job.state === JobState.withdrawing) return onLeadAnswer(turn, message)
  if (job.state === JobState.running && witnesses(turn, job).includes(message.from))
    return onHeard(turn, job, message.from)
  if (message.body.of === 'award') return onAwardRefused(turn, message)
  if (job.state === JobState.committing) return onCommitRefused(turn, message)
  if (message.body.code === RefusalCode.unknown) onStatusRefused(turn, job, message)
}

/** The lead does not know the attempt, so nothing of it runs there. */
function onStatusRefused(turn: Turn, job: Job, message: { from: string; body: { attempt: number } }): void {
  if (message.body.attempt !== job.attempt || gangOf(job)?.driver !== message.from) return
  const detail = 'it does not know the attempt'
  if (job.state === JobState.forming) {
    const outcome = outcomeOf(EndCause.notStarted, detail, message.from)
    return failAttempt(turn, job.job, { outcome, soft: [message.from], hard: [], counted: true, settled: true })
  }
  finishing.loseLead(turn, job.job, EndCause.driverLost, detail)
}

function routeReport(turn: Turn, report: Report): void {
  if (report.type === 'paymentPolicy' || report.type === 'wallet' || report.type === 'trust') {
    onPolicy(turn, report)
    return renewOverdue(turn)
  }
  if (report.type === 'channelRead' || report.type === 'channelFailed') return onChannel(turn, report)
  onReport(turn, report)
}

function onReport(turn: Turn, report: Report): void {
  if (report.type === 'candidates') {
    onRecruitCandidates(turn, report)
    onOthers(turn, report)
    return onCandidates(turn, report)
  }
  if (report.type === 'resultFetched') return finishing.onResultFetched(turn, report)
  if (report.type === 'stepsMeasured') return onStepsMeasured(turn, report)
  if (report.type === 'contacts') return onContacts(turn, report.contacts)
  if (report.type === 'jobRules') return onJobRules(turn, report.job, report.rules)
  if (report.type === 'peerSlow') return noteSlowLead(turn, report.peer)
  const change = viewFrom(report, turn.at)
  if (change !== undefined) return turn.record({ type: 'requester/viewChanged', volatile: true, change })
  if (report.type !== 'unreachable') return undefined
  const job = turn.state.jobs[report.job]
  if (job?.attempt !== report.attempt) return undefined
  if (report.messageType === 'jobOffer' && job.state === JobState.offered)
    return onOfferUnreachable(turn, job, report.peer)
  if (report.messageType === 'award' && job.state === JobState.awarding)
    return onAwardUnreachable(turn, job, report.peer)
}

function viewFrom(report: Report, at: Moment): Partial<RequesterState> | undefined {
  if (report.type === 'woke') return { wokeMonoMs: at.monoMs }
  if (report.type === 'networkSize') return { networkNodes: report.nodes }
  if (report.type === 'pastFailures') return { pastFailures: report.failures }
  if (report.type === 'pastLinks') return { pastLinks: report.links }
  return report.type === 'pastRuns' ? { pastRuns: report.runs } : undefined
}

function onTimer(turn: Turn, key: string): void {
  if (key === DEPOSITS_TIMER) return retryDeposits(turn)
  const { job: id = '', name } = parseTimerKey(key) ?? {}
  const job = turn.state.jobs[id]
  if (name !== undefined && job !== undefined) ON_TIMER[name](turn, job)
}

type ForJob = (turn: Turn, job: Job) => void

const ON_TIMER: Readonly<Record<TimerName, ForJob>> = Object.freeze({
  phase: (turn, job) => ON_PHASE_OVER[job.state](turn, job),
  repeat: (turn, job) => ON_REPEAT[job.state]?.(turn, job),
  window: (turn, job) => (job.state === JobState.offered ? onWindow(turn, job) : undefined),
  grants: (turn, job) => (job.state === JobState.awarding ? onGrantsGrace(turn, job) : undefined),
  watch(turn, job) {
    repeatAmendment(turn, job)
    watchMembers(turn, job)
    recruit(turn, turn.job(job.job))
  },
  renew: renewLeases
})

/** What happens when a state lasts too long. */
const ON_PHASE_OVER: Readonly<Record<JobState, ForJob>> = Object.freeze({
  waiting: (turn, job) => (job.waitsFor === undefined ? nextAttempt(turn, job.job) : turn.exitTimer(job.job)),
  offered: (turn, { job }) => closeBids(turn, job),
  planned: onPlanStale,
  awarding: onAwardTimeout,
  committing: onCommitTimeout,
  forming: (turn, job) => (awaitStart(turn, job) ? undefined : onFormingTimeout(turn, job)),
  withdrawing: (turn, job) => finishing.attemptOver(turn, job, outcomeOf(EndCause.released, '')),
  running: (turn, job) =>
    onLeadOverdue(turn, job, EndCause.termOver, job.stopAsked ? 'it did not stop in time' : 'its term is over'),
  finishing: (turn, job) => onLeadOverdue(turn, job, EndCause.driverLost, 'its result did not come in time'),
  fetching: finishing.onFetchTimeout,
  salvaging: (turn, { job }) => finishing.salvageWhenDone(turn, job, true),
  ended: (turn, job) => turn.record(forgottenRecord(job))
})

/** Retransmits each state's unanswered requests. */
const ON_REPEAT: Readonly<Partial<Record<JobState, ForJob>>> = Object.freeze({
  offered: repeatOffer,
  awarding: repeatAwards,
  committing: repeatCommit,
  forming: finishing.repeatStatus,
  finishing: finishing.repeatStatus,
  withdrawing: repeatWithdrawal,
  running: repeatStop,
  fetching: finishing.fetchResult,
  salvaging(turn, job) {
    finishing.repeatSalvage(turn, job)
    restartWhenEnded(turn, turn.job(job.job))
  }
})
