/**
 * Repeats a deposit that the chain or its endpoint holds up, until the job's start deadline or the deposit's end. Until
 * a lease starts, its channel is read again, since the first read may have shown a deposit that was being refunded.
 */
import { outcomeOf } from '../../messages/make.ts'
import { EndCause } from '../../messages/messages.ts'
import { type Channel, channelKey } from '../../payment/channel.ts'
import { failAttempt } from '../attempt.ts'
import type { Job } from '../job.ts'
import { JobState } from '../job-states.ts'
import { restartsOf } from '../losses.ts'
import { accountOf, isActive, leasesOn, outgoingChannels, type PaidLease } from '../payment/accounts.ts'
import { channelRoom, isFunding } from '../payment/deposits.ts'
import type { Turn } from '../turn.ts'
import { waitLeftMs } from '../waiting.ts'
import { stopJob } from './stop.ts'

/** One timer serves all channels, since jobs share them. */
export const DEPOSITS_TIMER = 'requester/deposits'
const WAITING = 'waiting for the deposit'
const RETRY_MS = 5_000
/** The requester gives an attempt up before its providers do, since they would report only a missing deposit. */
const BEFORE_PROVIDERS_MS = 2 * RETRY_MS

/** The wallet's last reason, while a channel's deposit is held up. */
export function delayOf({ state }: Turn, channel: Channel): string | undefined {
  return state.depositDelays?.[channelKey(channel)]
}

export function depositFailed(reason: string): string {
  return `the deposit failed: ${reason}`
}

/** Forgets the request, so that the next read or renewal asks the wallet again. */
export function beginDelay(turn: Turn, channel: Channel, reason: string): void {
  scheduleRetry(turn)
  const key = channelKey(channel)
  const change = {
    funding: { ...turn.state.funding, [key]: undefined },
    depositDelays: { ...turn.state.depositDelays, [key]: reason }
  }
  turn.record({ type: 'requester/viewChanged', volatile: true, change })
  for (const lease of leasesOn(turn.state, channel).filter(isActive))
    if (awaitsDeposit(turn, lease)) show(turn, lease.job, `${WAITING}: ${reason}`)
}

/** After any other report. A delay lasts while the wallet tries again. */
export function followDeposit(turn: Turn, channel: Channel): void {
  if (awaitsStart(turn, channel)) scheduleRetry(turn)
  if (delayOf(turn, channel) !== undefined) {
    if (isFunding(turn, channel)) return
    forgetDelay(turn, channel)
  }
  for (const lease of leasesOn(turn.state, channel).filter(isActive)) {
    const { job } = lease
    if (awaitsDeposit(turn, lease)) show(turn, job, `${WAITING} to be confirmed`)
    else if (turn.live(job.job).preparing?.line.startsWith(WAITING) === true)
      show(turn, job, 'waiting for the program to start')
  }
}

export function retryDeposits(turn: Turn): void {
  turn.record({ type: 'requester/viewChanged', volatile: true, change: { hasDepositsTimer: false } })
  for (const { channel } of outgoingChannels(turn.state)) {
    const reason = delayOf(turn, channel)
    if (reason !== undefined) {
      for (const lease of leasesOn(turn.state, channel).filter(isActive))
        if (isLate(turn, lease) && awaitsDeposit(turn, lease)) giveUp(turn, lease.job, depositFailed(reason))
      if (!leasesOn(turn.state, channel).some(isActive)) forgetDelay(turn, channel)
    }
    if (delayOf(turn, channel) === undefined && !awaitsStart(turn, channel)) continue
    if (!isFunding(turn, channel)) turn.effects.push({ type: 'readChannel', channel })
    scheduleRetry(turn)
  }
}

function awaitsStart({ state }: Turn, channel: Channel): boolean {
  return leasesOn(state, channel).some((lease) => isActive(lease) && lease.gang.startedAt === undefined)
}

/** Setting the timer again would postpone it. */
function scheduleRetry(turn: Turn): void {
  if (turn.state.hasDepositsTimer === true) return
  turn.record({ type: 'requester/viewChanged', volatile: true, change: { hasDepositsTimer: true } })
  turn.effects.push({ type: 'setTimer', key: DEPOSITS_TIMER, afterMs: RETRY_MS })
}

function forgetDelay(turn: Turn, channel: Channel): void {
  const { [channelKey(channel)]: _, ...depositDelays } = turn.state.depositDelays ?? {}
  turn.record({ type: 'requester/viewChanged', volatile: true, change: { depositDelays } })
}

function isLate({ at }: Turn, { gang }: PaidLease): boolean {
  return at.wallMs - gang.committedAt >= gang.terms.phaseTimeoutMs - BEFORE_PROVIDERS_MS
}

/** No provider is at fault. A job that has run before gets the usual number of attempts. */
function giveUp(turn: Turn, job: Job, detail: string): void {
  const isPatient = waitLeftMs(turn, job) > 0
  if (!isPatient && restartsOf(job) === 0) return stopJob(turn, job.job, detail)
  const outcome = outcomeOf(EndCause.unpaid, detail)
  failAttempt(turn, job.job, { outcome, soft: [], hard: [], counted: !isPatient, settled: false })
}

function awaitsDeposit(turn: Turn, { gang, member }: PaidLease): boolean {
  const account = accountOf(turn.state, member.channel)
  return gang.startedAt === undefined && account !== undefined && channelRoom(turn, account) < 0
}

function show(turn: Turn, job: Job, line: string): void {
  if (job.state === JobState.running) return
  if (turn.live(job.job).preparing?.line !== line) turn.emit(job, 'job:preparing', { line })
  turn.updateLive(job.job, { preparing: { line, monoMs: turn.at.monoMs } })
}
