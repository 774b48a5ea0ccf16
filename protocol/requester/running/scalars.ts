/** Scalars that the program logs. They are kept separate from progress reports, which drive scheduling decisions. */
import type { PeerId, Result, Signed } from '../../messages/messages.ts'
import { latestScalars, type Scalars } from '../../messages/scalars.ts'
import { gangOf, type Job, memberOf } from '../job.ts'
import type { JobLive } from '../state.ts'
import type { Transition } from '../transition.ts'
import { PROGRESS_STATES } from './progress.ts'

/**
 * Accepts scalars from only one member, until that member is lost, because the values of several would mix in one
 * curve.
 */
export function onScalars(transition: Transition, { body, from: peer }: Signed<Scalars>): void {
  const { attempt, number, curves } = body
  const job = transition.state.jobs[body.job]
  if (job?.attempt !== attempt || !PROGRESS_STATES.has(job.state)) return
  if (memberOf(gangOf(job), peer)?.epoch !== body.epoch) return
  const last = followedSource(transition, job, peer)
  if (last !== undefined && (last.peer !== peer || last.number >= number)) return
  const received = (last?.received ?? 0) + 1
  const latest = latestScalars(last?.latest ?? [], curves)
  transition.updateLive(job.job, { scalars: { attempt, peer, number, received, latest } })
  transition.emit(job, 'job:scalars', { peer, number, curves })
}

/** Emits the summary of scalars from the lead's Result, which fills the gaps if this peer was offline. */
export function takeScalarSummary(transition: Transition, job: Job, { scalars }: Result): void {
  const peer = gangOf(job)?.driver
  if (scalars === undefined || peer === undefined) return
  const last = followedSource(transition, job, peer)
  if (last !== undefined && (last.peer !== peer || last.received >= Math.max(last.number, scalars.number))) return
  transition.emit(job, 'job:scalars', { peer, ...scalars, summary: true })
}

/**
 * The member whose scalars are currently accepted, and its counters. Undefined if there is none, or if it is lost and
 * `sender` may take over.
 */
function followedSource(transition: Transition, job: Job, sender: PeerId): JobLive['scalars'] {
  const { scalars } = transition.live(job.job)
  if (scalars?.attempt !== job.attempt) return undefined
  return scalars.peer === sender || gangOf(job)?.lost?.[scalars.peer] === undefined ? scalars : undefined
}
