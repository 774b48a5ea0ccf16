/** Who is silent while a job runs: when the lead counts as lost, and when this peer itself is cut off. */
import { CUT_OFF_MS, HEARD_MS, LOST_ALL_MS, LOST_MS, STALLED_MS, STOP_MS, WATCH_EVERY_MS } from '../../limits.ts'
import { EndCause, type PeerId } from '../../messages/messages.ts'
import { loseLead } from './finishing.ts'
import { type Gang, gangOf, type Job, memberOf } from '../job.ts'
import { JobState } from '../job-states.ts'
import type { Turn } from '../turn.ts'
import { failOver } from './amendment.ts'

/**
 * Checks who is silent. The lead is lost after 10 s if others are heard and do not hear it either, else after 60 s. While this
 * peer itself is cut off, that time does not run, for 10 min at most (README section 9).
 */
export function watchMembers(turn: Turn, job: Job): void {
  const gang = gangOf(job)
  if (gang === undefined || job.state !== JobState.running) return
  const { monoMs } = turn.at
  const { driver } = gang
  if (monoMs - turn.live(job.job).watchedMonoMs > WATCH_EVERY_MS + STALLED_MS) {
    const peers = gang.members.map(({ peer }) => peer)
    turn.hear(job.job, peers)
  }
  const isPatient = hasOtherBidders(turn, job, gang) || hasJustWoken(turn, job)
  const isCutOff = seemsCutOff(turn, job, gang, isPatient)
  turn.updateLive(job.job, { watchedMonoMs: monoMs, ...(isCutOff ? { cutOffMonoMs: monoMs } : {}) })
  const { heard, cutOffMonoMs, leadSeenMonoMs } = turn.live(job.job)
  const recently = (moment = 0): boolean => monoMs - moment <= HEARD_MS
  const others =
    gang.members.some(({ peer }) => peer !== driver && recently(heard[peer])) ||
    (job.spec.needs.minNodes > 0 && hearsOthers(turn, [driver], recently))
  // Then the lead is only slow, or only its line to this peer is cut, for example because a relay has gone.
  const isSeen = recently(leadSeenMonoMs)
  const silentMs = monoMs - (heard[driver] ?? 0)
  // After a cut of this peer's own line the lead gets its full time again.
  const countedMs = Math.min(silentMs, monoMs - cutOffMonoMs)
  const isLost =
    countedMs > (others && !isSeen ? LOST_MS : LOST_ALL_MS) || silentMs > (isPatient ? CUT_OFF_MS : LOST_ALL_MS)
  const silence = isLost ? `silent for ${Math.round(silentMs / 1000)} s` : undefined
  if (!failOver(turn, job, silence) && silence !== undefined)
    return loseLead(turn, job.job, EndCause.driverLost, silence)
  if (!recently(heard[driver]) && !hearsOthers(turn, [driver, turn.context.self], recently))
    askWitnesses(turn, job, silentMs > LOST_ALL_MS / 2 ? MAX_LATE_WITNESSES : MAX_WITNESSES)
  turn.timer(WATCH_EVERY_MS, job.job, 'watch')
}

/** A lead that is only slow gets as much time as one that other members still hear. */
export function noteSlowLead(turn: Turn, peer: PeerId): void {
  for (const id of Object.keys(turn.state.live)) {
    const job = turn.state.jobs[id]
    if (job?.state === JobState.running && gangOf(job)?.driver === peer)
      turn.updateLive(id, { leadSeenMonoMs: turn.at.monoMs })
  }
}

/** The time of a state is over, and the lead has not ended it. After a sleep its news may only be on the way. */
export function onLeadOverdue(turn: Turn, job: Job, cause: EndCause, detail: string): void {
  if (hasJustWoken(turn, job) || mayHaveTimeLeft(turn, job)) return turn.timer(WATCH_EVERY_MS, job.job, 'phase')
  loseLead(turn, job.job, cause, detail)
}

/**
 * After a restart only the wall clock says how much of the term is used up, and it may have jumped. So a lead that is still
 * heard may go on until a whole term has passed on the monotonic clock. It ends the job in time by its own clock.
 */
function mayHaveTimeLeft(turn: Turn, job: Job): boolean {
  const gang = gangOf(job)
  if (gang === undefined || job.state !== JobState.running || job.stopAsked) return false
  const { monoMs } = turn.at
  const { heard, enteredMonoMs } = turn.live(job.job)
  return monoMs - (heard[gang.driver] ?? 0) <= LOST_MS && monoMs - enteredMonoMs < gang.terms.termMs + STOP_MS
}

/** A host that has slept may be without a network for minutes. A job that is to stop does not wait for that. */
function hasJustWoken({ state, at }: Turn, job: Job): boolean {
  return !job.stopAsked && at.monoMs - (state.wokeMonoMs ?? -Infinity) < CUT_OFF_MS
}

/** Whether others bid for the job, who can be asked for a sign of life. Who never answered may not even run. */
function hasOtherBidders(turn: Turn, job: Job, gang: Gang): boolean {
  return job.plan.some(({ peer }) => peer !== turn.context.self && memberOf(gang, peer) === undefined)
}

/** Whether nobody at all was heard for as long as a lead may be silent. Then the fault is probably at this peer. */
function seemsCutOff(turn: Turn, { job }: Job, { driver }: Gang, isPatient: boolean): boolean {
  const recently = (moment = 0): boolean => turn.at.monoMs - moment <= LOST_MS
  // This peer hears its own provider without any line, so that counts only if nobody else can be asked.
  const except = isPatient ? [driver, turn.context.self] : [driver]
  return !recently(turn.live(job).heard[driver]) && !hearsOthers(turn, except, recently)
}

/**
 * Messages from members of other jobs also show that this peer is not cut off. For a job that can begin again this is
 * enough.
 */
function hearsOthers(turn: Turn, except: PeerId[], recently: (moment: number) => boolean): boolean {
  return Object.values(turn.state.live).some(({ heard }) =>
    Object.entries(heard).some(([peer, moment]) => !except.includes(peer) && recently(moment))
  )
}

/** How many peers are asked for a sign of life at a time. */
const MAX_WITNESSES = 3

/** How many are asked once the lead has long been silent: the first ones may have gone since they bid for the job. */
const MAX_LATE_WITNESSES = 10

/**
 * Peers that were asked for the job or bid for it, and are not members of its attempt. Any answer from them is a sign
 * of life and nothing more.
 */
export function witnesses(turn: Turn, job: Job): PeerId[] {
  const gang = gangOf(job)
  const peers = new Set([...job.plan.map(({ peer }) => peer), ...turn.live(job.job).asked])
  return [...peers].filter(
    (peer) => gang !== undefined && memberOf(gang, peer) === undefined && peer !== turn.context.self
  )
}

/** Records that a peer was heard now. */
export function onHeard(turn: Turn, job: Job, peer: PeerId): void {
  turn.hear(job.job, [peer])
}

/** Asks other peers about the job. Whatever they answer shows that this peer is not cut off. */
function askWitnesses(turn: Turn, job: Job, most: number): void {
  const { job: id, attempt } = job
  for (const peer of witnesses(turn, job).slice(0, most)) turn.send(peer, { type: 'statusAsk', job: id, attempt })
}
