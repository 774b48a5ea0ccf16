/** Asks peers outside a job for a sign of life, to tell a lost lead from an outage of the requester's own connection. */
import type { Report } from '../../inputs.ts'
import type { PeerId } from '../../messages/messages.ts'
import { gangOf, type Job, memberOf } from '../job.ts'
import { payingNeeds } from '../payment/allowance.ts'
import type { Transition } from '../transition.ts'

/** How many peers are probed at a time. */
export const MAX_PROBES = 3
/** How many are probed after a long silence, since the first few may have gone offline since they bid. */
export const MAX_LATE_PROBES = 10
const LOOKUP_EVERY_MS = 30_000

/** Non-members that were asked for the job, bid on it or were found later. The content of their answers is ignored. */
export function probeTargets(transition: Transition, job: Job): PeerId[] {
  const gang = gangOf(job)
  const { asked, standbys } = transition.live(job.job)
  const peers = new Set([...(standbys?.peers ?? []), ...job.plan.map(({ peer }) => peer), ...asked])
  const { self, host } = transition.context
  // An answer from the same machine proves no connection. It counts only if the job could restart there.
  const isHostStandby =
    job.plan.some(({ peer }) => peer === host) || job.fitting?.some((peer) => peer === host) === true
  if (host !== undefined && !isHostStandby) peers.delete(host)
  return [...peers].filter((peer) => gang !== undefined && memberOf(gang, peer) === undefined && peer !== self)
}

/** Probes other peers with a StatusAsk. Any answer proves that this peer is not cut off. */
export function probePeers(transition: Transition, job: Job, limit: number): void {
  const { job: id, attempt } = job
  const seeksStandbys = isRestartableAndUnattended(job)
  if (seeksStandbys) findStandbys(transition, job)
  const targets = probeTargets(transition, job)
  // Such a job waits until somebody answers, so every peer must get a turn.
  const first = seeksStandbys && targets.length > limit ? transition.at.rng.below(targets.length - limit + 1) : 0
  for (const peer of targets.slice(first, first + limit)) transition.send(peer, { type: 'statusAsk', job: id, attempt })
}

/** Whether the job gives up a silent lead only when it could restart elsewhere. */
export function isRestartableAndUnattended(job: Job): boolean {
  return job.spec.needs.minNodes > 0 && gangOf(job)?.maxSilenceMs !== undefined
}

/** Looks for providers that could take over. They may have been busy or offline when the job was placed. */
function findStandbys(transition: Transition, job: Job): void {
  const { monoMs } = transition.at
  const { standbys } = transition.live(job.job)
  if (standbys !== undefined && monoMs - standbys.soughtMonoMs < LOOKUP_EVERY_MS) return
  // A lookup would show a restricted job's requirements to others.
  const audience = transition.audience(job)
  transition.updateLive(job.job, { standbys: { peers: audience ?? standbys?.peers ?? [], soughtMonoMs: monoMs } })
  if (audience !== undefined) return
  const needs = payingNeeds(transition, job)
  const limit = MAX_LATE_PROBES + needs.nodes
  transition.effects.push({ type: 'lookup', job: job.job, attempt: job.attempt, needs, limit })
}

export function onStandbyCandidates(transition: Transition, report: Extract<Report, { type: 'candidates' }>): void {
  const job = transition.state.jobs[report.job]
  const { standbys } = transition.live(report.job)
  if (job?.attempt !== report.attempt || standbys === undefined) return
  const peers = report.peers.map(({ peer }) => peer).filter((peer) => transition.allows(job, peer))
  transition.updateLive(job.job, { standbys: { ...standbys, peers } })
}
