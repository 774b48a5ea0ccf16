/** A job waits for providers that need an update (README, section 1.1). */
import type { OutdatedPeer } from '../../inputs.ts'
import { outdatedRefusal } from '../../messages/make.ts'
import { gangOf } from '../job.ts'
import { JobState } from '../job-states.ts'
import { onAwardUnreachable } from '../placing/award.ts'
import { noteOfferRefused } from '../placing/bidding.ts'
import type { Transition } from '../transition.ts'

export function onOutdatedProvider(transition: Transition, report: OutdatedPeer): void {
  const { peer, asked, have } = report
  const job = transition.state.jobs[report.job]
  if (job?.attempt !== report.attempt || job.state === JobState.ended) return
  if (job.state === JobState.offered)
    return noteOfferRefused(transition, job, peer, outdatedRefusal('jobOffer', report))
  if (job.state === JobState.awarding) return onAwardUnreachable(transition, job, peer)
  if (gangOf(job)?.driver !== peer) return
  if (transition.live(job.job).outdatedLead === undefined) transition.emit(job, 'job:outdated', { peer, asked, have })
  transition.updateLive(job.job, { outdatedLead: { have, monoMs: transition.at.monoMs } })
}
