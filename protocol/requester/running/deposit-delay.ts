/**
 * Retries a deposit into a payment channel when the blockchain or its RPC endpoint delays it. Retries last until the
 * job's start deadline, or until the deposit succeeds or fails for good. Until a lease starts, its channel is polled,
 * since the first read may have shown a deposit that was being refunded.
 */
import { outcomeOf } from '../../messages/make.ts'
import { EndCause } from '../../messages/messages.ts'
import { type Channel, channelKey } from '../../payment/channel.ts'
import { failAttempt } from '../attempt.ts'
import type { Job } from '../job.ts'
import { JobState } from '../job-states.ts'
import { restartsOf } from '../losses.ts'
import { accountOf, isActive, leasesOn, outgoingChannels, type PaidLease } from '../payment/accounts.ts'
import { channelAvailableMicro, isFunding } from '../payment/deposits.ts'
import type { Transition } from '../transition.ts'
import { waitLeftMs } from '../waiting.ts'
import { stopJob } from './stop.ts'

/** One timer serves all channels, since jobs share them. */
export const DEPOSITS_TIMER = 'requester/deposits'
const WAITING_PREFIX = 'waiting for the deposit'
const RETRY_MS = 5_000
/**
 * The requester abandons an attempt this long before its providers would, since they could report only a missing
 * deposit and not its cause.
 */
const BEFORE_PROVIDERS_MS = 2 * RETRY_MS

/** The wallet's last error while a channel's deposit is delayed. */
export function delayOf({ state }: Transition, channel: Channel): string | undefined {
  return state.depositDelays?.[channelKey(channel)]
}

export function depositFailed(reason: string): string {
  return `the deposit failed: ${reason}`
}

/** Marks a deposit as delayed. Clears the funding request, so that the next read or renewal asks the wallet again. */
export function beginDelay(transition: Transition, channel: Channel, reason: string): void {
  scheduleRetry(transition)
  const key = channelKey(channel)
  const change = {
    funding: { ...transition.state.funding, [key]: undefined },
    depositDelays: { ...transition.state.depositDelays, [key]: reason }
  }
  transition.record({ type: 'requester/viewChanged', volatile: true, change })
  for (const lease of leasesOn(transition.state, channel).filter(isActive))
    if (awaitsDeposit(transition, lease)) showStatus(transition, lease.job, `${WAITING_PREFIX}: ${reason}`)
}

/**
 * Updates a deposit's status after any channel report other than a transient failure. A delay lasts while the wallet is
 * retrying.
 */
export function followDeposit(transition: Transition, channel: Channel): void {
  if (awaitsStart(transition, channel)) scheduleRetry(transition)
  if (delayOf(transition, channel) !== undefined) {
    if (isFunding(transition, channel)) return
    forgetDelay(transition, channel)
  }
  for (const lease of leasesOn(transition.state, channel).filter(isActive)) {
    const { job } = lease
    if (awaitsDeposit(transition, lease)) showStatus(transition, job, `${WAITING_PREFIX} to be confirmed`)
    else if (transition.live(job.job).preparing?.line.startsWith(WAITING_PREFIX) === true)
      showStatus(transition, job, 'waiting for the program to start')
  }
}

export function retryDeposits(transition: Transition): void {
  transition.record({ type: 'requester/viewChanged', volatile: true, change: { hasDepositsTimer: false } })
  for (const { channel } of outgoingChannels(transition.state)) {
    const reason = delayOf(transition, channel)
    if (reason !== undefined) {
      for (const lease of leasesOn(transition.state, channel).filter(isActive))
        if (isLate(transition, lease) && awaitsDeposit(transition, lease))
          giveUp(transition, lease.job, depositFailed(reason))
      if (!leasesOn(transition.state, channel).some(isActive)) forgetDelay(transition, channel)
    }
    if (delayOf(transition, channel) === undefined && !awaitsStart(transition, channel)) continue
    if (!isFunding(transition, channel)) transition.effects.push({ type: 'readChannel', channel })
    scheduleRetry(transition)
  }
}

function awaitsStart({ state }: Transition, channel: Channel): boolean {
  return leasesOn(state, channel).some((lease) => isActive(lease) && lease.gang.startedAt === undefined)
}

/** Does nothing if the timer is running, because setting it again would postpone it. */
function scheduleRetry(transition: Transition): void {
  if (transition.state.hasDepositsTimer === true) return
  transition.record({ type: 'requester/viewChanged', volatile: true, change: { hasDepositsTimer: true } })
  transition.effects.push({ type: 'setTimer', key: DEPOSITS_TIMER, afterMs: RETRY_MS })
}

function forgetDelay(transition: Transition, channel: Channel): void {
  const { [channelKey(channel)]: _, ...depositDelays } = transition.state.depositDelays ?? {}
  transition.record({ type: 'requester/viewChanged', volatile: true, change: { depositDelays } })
}

function isLate({ at }: Transition, { gang }: PaidLease): boolean {
  return at.wallMs - gang.committedAt >= gang.terms.phaseTimeoutMs - BEFORE_PROVIDERS_MS
}

/** Abandons the attempt without blaming a provider. A job that has run before gets the usual number of attempts. */
function giveUp(transition: Transition, job: Job, detail: string): void {
  const hasWaitTimeLeft = waitLeftMs(transition, job) > 0
  if (!hasWaitTimeLeft && restartsOf(job) === 0) return stopJob(transition, job.job, { detail })
  const outcome = outcomeOf(EndCause.unpaid, detail)
  failAttempt(transition, job.job, { outcome, soft: [], hard: [], counted: !hasWaitTimeLeft, settled: false })
}

function awaitsDeposit(transition: Transition, { gang, member }: PaidLease): boolean {
  const account = accountOf(transition.state, member.channel)
  return gang.startedAt === undefined && account !== undefined && channelAvailableMicro(transition, account) < 0
}

function showStatus(transition: Transition, job: Job, line: string): void {
  if (job.state === JobState.running) return
  if (transition.live(job.job).preparing?.line !== line) transition.emit(job, 'job:preparing', { line })
  transition.updateLive(job.job, { preparing: { line, monoMs: transition.at.monoMs } })
}
