/**
 * The requester's failure detector. It distinguishes a lost lead (`driver` in fields) from an outage of its own
 * connection.
 */
import {
  CUT_OFF_MS,
  HEARD_MS,
  LOST_ALL_MS,
  LOST_FORMING_MS,
  LOST_MS,
  STALLED_MS,
  STOP_MS,
  WATCH_EVERY_MS
} from '../../limits.ts'
import { EndCause, type PeerId, ReasonCode } from '../../messages/messages.ts'
import { outcomeOf } from '../../messages/make.ts'
import { failAttempt } from '../attempt.ts'
import { lastStarted } from '../losses.ts'
import { askStatus, loseLead } from './finishing.ts'
import { type Gang, gangOf, type Job, memberOf } from '../job.ts'
import { JobState } from '../job-states.ts'
import type { Transition } from '../transition.ts'
import { failOver } from './amendment.ts'
import { awaitsLead, awaitsUpdate, toleratedSilenceMs, noteIfUnreachable } from './unreachable.ts'
import { isLeadGone, leadOutageMs, watchLinks } from './outage.ts'
import { isRestartableAndUnattended, MAX_LATE_PROBES, MAX_PROBES, probePeers, probeTargets } from './probes.ts'

/**
 * The lead is declared lost after 10 s of silence if reachable members do not hear from it either, and otherwise after
 * 60 s. The timeout pauses for up to 10 min while this peer itself is cut off. A job with `outlastsSilence` waits
 * longer, unless its other members have lost the lead too (README, section 9).
 */
export function watchMembers(transition: Transition, job: Job): void {
  const gang = gangOf(job)
  if (gang === undefined || job.state !== JobState.running) return
  const { monoMs } = transition.at
  const { driver } = gang
  if (monoMs - transition.live(job.job).watchedMonoMs > WATCH_EVERY_MS + STALLED_MS) {
    const peers = gang.members.map(({ peer }) => peer)
    transition.markHeard(job.job, peers)
  }
  const mayBeOffline = hasOtherBidders(transition, job, gang) || hasJustWoken(transition, job)
  const awaitsStandby = isRestartableAndUnattended(job) && toleratedSilenceMs(job, gang) > 0
  const isCutOff = seemsCutOff(transition, job, gang, mayBeOffline || awaitsStandby)
  transition.updateLive(job.job, { watchedMonoMs: monoMs, ...(isCutOff ? { cutOffMonoMs: monoMs } : {}) })
  const { heard, cutOffMonoMs, leadSeenMonoMs } = transition.live(job.job)
  const isRecent = (moment = 0): boolean => monoMs - moment <= HEARD_MS
  const hearsOtherPeers =
    gang.members.some(({ peer }) => peer !== driver && isRecent(heard[peer])) ||
    (job.spec.needs.minNodes > 0 && hearsOthers(transition, [driver], isRecent))
  // If another member hears from the lead, it is merely slow, or only its link to this peer is down, for example after
  // losing a relay.
  const isLeadSeen = isRecent(leadSeenMonoMs)
  const silentMs = monoMs - (heard[driver] ?? 0)
  // The lead's timeout restarts after an outage of this peer's own connection.
  const countedMs = Math.min(silentMs, monoMs - cutOffMonoMs)
  const isOverdue =
    countedMs > (hearsOtherPeers && !isLeadSeen ? LOST_MS : LOST_ALL_MS) ||
    silentMs > (mayBeOffline ? CUT_OFF_MS : LOST_ALL_MS)
  noteIfUnreachable(transition, job, gang)
  watchLinks(transition, job, gang)
  const isLost = isLeadLost(transition, job, gang, {
    silentMs,
    countedMs,
    missingMs: Math.min(countedMs, monoMs - leadSeenMonoMs),
    isOverdue,
    isMissed: hearsOtherPeers && !isLeadSeen
  })
  const silence = isLost ? `silent for ${Math.round(silentMs / 1000)} s` : undefined
  const why = silence === undefined ? undefined : { detail: silence, reasonCode: ReasonCode.silent }
  if (!failOver(transition, job, why) && silence !== undefined)
    return loseLead(transition, job.job, EndCause.driverLost, silence, true)
  // Poll the lead: if it has come back online without the job, it sends nothing unless it is asked.
  const isPollDue = silentMs > LOST_MS && silentMs % LOST_MS < WATCH_EVERY_MS
  if (isPollDue && (gang.maxSilenceMs !== undefined || awaitsUpdate(transition, job, gang))) askStatus(transition, job)
  const mayProbe = !isOverdue || (awaitsStandby && (isPollDue || !isCutOff))
  if (mayProbe && !isRecent(heard[driver]) && !hearsOthers(transition, [driver, transition.context.self], isRecent))
    probePeers(transition, job, silentMs > LOST_ALL_MS / 2 ? MAX_LATE_PROBES : MAX_PROBES)
  transition.timer(WATCH_EVERY_MS, job.job, 'watch')
}

/**
 * Watches the lead of a restart until Started, while it restores the job's files. It answers each StatusAsk with its
 * Lease. If this peer was cut off or asleep, the program may be running, so only the start's timeout applies.
 */
export function watchRestore(transition: Transition, job: Job): void {
  const gang = gangOf(job)
  if (gang === undefined || job.state !== JobState.forming || lastStarted(job) === 0) return
  const { monoMs } = transition.at
  const { driver } = gang
  const { heard, watchedMonoMs, cutOffMonoMs, leadSeenMonoMs } = transition.live(job.job)
  const heardMonoMs = heard[driver] ?? 0
  const silentMs = monoMs - heardMonoMs
  const isAway = monoMs - watchedMonoMs > WATCH_EVERY_MS + STALLED_MS || seemsCutOff(transition, job, gang, true)
  const hasStayedOnline = !isAway && cutOffMonoMs <= heardMonoMs && !hasJustWoken(transition, job)
  const limitMs = monoMs - leadSeenMonoMs <= HEARD_MS ? LOST_ALL_MS : LOST_FORMING_MS
  if (silentMs > LOST_MS && (isLeadGone(transition, job, gang) || (hasStayedOnline && silentMs > limitMs))) {
    const outcome = outcomeOf(EndCause.notStarted, `silent for ${Math.round(silentMs / 1000)} s`, driver)
    return failAttempt(transition, job.job, { outcome, soft: [driver], hard: [], counted: true, settled: true })
  }
  transition.updateLive(job.job, { watchedMonoMs: monoMs, ...(isAway ? { cutOffMonoMs: monoMs } : {}) })
  if (silentMs > WATCH_EVERY_MS) askStatus(transition, job)
  if (silentMs > HEARD_MS) probePeers(transition, job, MAX_PROBES)
  transition.timer(WATCH_EVERY_MS, job.job, 'watch')
}

/**
 * How long a job that will be retried waits for a silent lead while another provider is reachable. Longer than a
 * router's reboot, and shorter than the ten minutes after which a waiting script gives up.
 */
const RETRY_AFTER_MS = 300_000

interface Silence {
  silentMs: number
  /** The part of it since this peer was last cut off. */
  countedMs: number
  /** How long nobody has heard from the lead while this peer was online. */
  missingMs: number
  /** The usual timeouts have passed. */
  isOverdue: boolean
  /** Other members are reachable, and none of them hears from the lead. */
  isMissed: boolean
}

/** Whether the lead is lost. */
function isLeadLost(transition: Transition, job: Job, gang: Gang, silence: Silence): boolean {
  const { silentMs, missingMs, isOverdue, isMissed } = silence
  if (awaitsUpdate(transition, job, gang)) return false
  if (gang.maxSilenceMs === undefined) return isOverdue
  if (job.stopAsked) return isOverdue || silentMs > LOST_ALL_MS
  if (isRestartableAndUnattended(job)) return isOverdue && shouldRestart(transition, job, gang, silence)
  if (job.spec.isRetried === true && watchAlternatives(transition, job, gang, silentMs) > RETRY_AFTER_MS) return true
  const { monoMs } = transition.at
  const live = transition.live(job.job)
  const { leadMissedMonoMs = monoMs } = live
  if (isMissed || live.leadMissedMonoMs !== undefined)
    transition.updateLive(job.job, { leadMissedMonoMs: isMissed ? leadMissedMonoMs : undefined })
  const outageMs = leadOutageMs(transition, job, gang)
  // After an outage, a member's first message may arrive before the heartbeat in which it confirms that the lead is
  // alive.
  const isMissing = isMissed && monoMs - leadMissedMonoMs > HEARD_MS && missingMs >= outageMs
  return isOverdue && (isMissing || silentMs > Math.max(toleratedSilenceMs(job, gang), outageMs))
}

/**
 * Whether a restartable job gives up its overdue lead. Not while this peer is cut off: the program may be running or
 * done. Afterwards, the lead gets as long to reconnect as this peer was away, since a restart loses that much work.
 */
function shouldRestart(transition: Transition, job: Job, gang: Gang, { silentMs, countedMs }: Silence): boolean {
  if (isLeadGone(transition, job, gang) || silentMs > toleratedSilenceMs(job, gang)) return true
  const { self } = transition.context
  const canRestartHere = job.plan.some(({ peer }) => peer === self) || job.fitting?.includes(self) === true
  const onlineMs = canRestartHere ? silentMs : countedMs
  const runMs = transition.at.wallMs - (gang.startedAt ?? transition.at.wallMs)
  const unseenMs = transition.live(job.job).hasBeenAway === true ? Math.max(runMs, silentMs) : silentMs
  return onlineMs > Math.min(unseenMs - onlineMs, RETRY_AFTER_MS)
}

/** Called after a sleep or a restart of this peer, which both reset the time at which each lead was last heard. */
export function noteAbsence(transition: Transition): void {
  for (const job of Object.values(transition.state.jobs))
    if (job.state === JobState.running && isRestartableAndUnattended(job))
      transition.updateLive(job.job, { hasBeenAway: true })
}

/**
 * Probes the other bidders and their pools. Returns how long one of them has been responding while the lead has not.
 */
function watchAlternatives(transition: Transition, job: Job, gang: Gang, silentMs: number): number {
  const { monoMs } = transition.at
  const { heard, leadSeenMonoMs, alternativeMonoMs = monoMs } = transition.live(job.job)
  const isLeadSilent = silentMs > LOST_MS && (gang.members.length === 1 || monoMs - leadSeenMonoMs > LOST_MS)
  const couldRetry = (target: PeerId): boolean => job.plan.some(({ peer, pool }) => [peer, pool].includes(target))
  const peers = isLeadSilent ? probeTargets(transition, job).filter(couldRetry).slice(0, MAX_LATE_PROBES) : []
  if (silentMs % LOST_MS < WATCH_EVERY_MS)
    for (const peer of peers) transition.send(peer, { type: 'statusAsk', job: job.job, attempt: job.attempt })
  const isReachable = peers.some((peer) => monoMs - (heard[peer] ?? -Infinity) <= LOST_ALL_MS)
  transition.updateLive(job.job, { alternativeMonoMs: isReachable ? alternativeMonoMs : undefined })
  return isReachable ? monoMs - alternativeMonoMs : 0
}

/** Gives a lead that is only slow the same longer timeout as one that other members still hear from. */
export function noteSlowLead(transition: Transition, peer: PeerId): void {
  for (const id of Object.keys(transition.state.live)) {
    const job = transition.state.jobs[id]
    if ((job?.state === JobState.running || job?.state === JobState.forming) && gangOf(job)?.driver === peer)
      transition.updateLive(id, { leadSeenMonoMs: transition.at.monoMs })
  }
}

/**
 * A state timed out while waiting for the lead. If this host has just resumed from sleep, messages may still arrive.
 */
export function onLeadOverdue(transition: Transition, job: Job, cause: EndCause, detail: string): void {
  if (awaitsLead(transition, job) || hasJustWoken(transition, job) || mayHaveTimeLeft(transition, job))
    return transition.timer(WATCH_EVERY_MS, job.job, 'phase')
  // It is unknown whether a silent lead's program reached its time limit.
  const isSilent = gangOf(job)?.maxSilenceMs !== undefined && transition.live(job.job).unreachableSinceAt !== undefined
  loseLead(transition, job.job, isSilent ? EndCause.driverLost : cause, detail)
}

/**
 * Extends the start timeout of an unattended job (one that may run for its whole term without its requester) while this
 * peer seems to be offline, since the program may be running. Once other providers have responded for a minute and the
 * lead has not, the job is placed elsewhere. Returns whether it keeps waiting.
 */
export function awaitStart(transition: Transition, job: Job): boolean {
  const gang = gangOf(job)
  if (gang?.terms.unattended !== true) return false
  if (isRestartableAndUnattended(job) && isLeadGone(transition, job, gang)) return false
  if (!awaitsLead(transition, job) && !hasJustWoken(transition, job)) return false
  const { monoMs } = transition.at
  if (seemsCutOff(transition, job, gang, true)) transition.updateLive(job.job, { cutOffMonoMs: monoMs })
  else if (monoMs - transition.live(job.job).cutOffMonoMs > LOST_ALL_MS && !hasJustWoken(transition, job)) return false
  askStatus(transition, job)
  probePeers(transition, job, MAX_PROBES)
  transition.timer(HEARD_MS, job.job, 'phase')
  return true
}

/**
 * After a restart, the elapsed term comes from the wall clock, which may have jumped. So a responsive lead gets up to a
 * full term on the monotonic clock. It enforces the real deadline with its own clock.
 */
function mayHaveTimeLeft(transition: Transition, job: Job): boolean {
  const gang = gangOf(job)
  if (gang === undefined || job.state !== JobState.running || job.stopAsked) return false
  const { monoMs } = transition.at
  const { heard, enteredMonoMs } = transition.live(job.job)
  return monoMs - (heard[gang.driver] ?? 0) <= LOST_MS && monoMs - enteredMonoMs < gang.terms.termMs + STOP_MS
}

/** After resuming from sleep, a host may be offline for minutes. A job that is being stopped does not wait for that. */
function hasJustWoken({ state, at }: Transition, job: Job): boolean {
  return !job.stopAsked && at.monoMs - (state.wokeMonoMs ?? -Infinity) < CUT_OFF_MS
}

/** Whether there are other bidders to probe for connectivity. Peers that never answered may not be running at all. */
function hasOtherBidders(transition: Transition, job: Job, gang: Gang): boolean {
  return job.plan.some(({ peer }) => peer !== transition.context.self && memberOf(gang, peer) === undefined)
}

/** Whether no peer at all was heard within `LOST_MS`, which suggests a local outage. */
function seemsCutOff(transition: Transition, { job }: Job, { driver }: Gang, mayBeOffline: boolean): boolean {
  const isRecent = (moment = 0): boolean => transition.at.monoMs - moment <= LOST_MS
  // The local provider is heard even without a network, so it counts only if there is nobody else to probe.
  const except = mayBeOffline ? [driver, transition.context.self] : [driver]
  return !isRecent(transition.live(job).heard[driver]) && !hearsOthers(transition, except, isRecent)
}

/**
 * Whether any peer outside `except` was heard from recently. Members of other jobs count, since they also prove that
 * this peer is online. For a restartable job, that evidence is enough.
 */
function hearsOthers(transition: Transition, except: PeerId[], isRecent: (moment: number) => boolean): boolean {
  return Object.values(transition.state.live).some(({ heard }) =>
    Object.entries(heard).some(([peer, moment]) => !except.includes(peer) && isRecent(moment))
  )
}

export function onHeard(transition: Transition, job: Job, peer: PeerId): void {
  transition.markHeard(job.job, [peer])
}
