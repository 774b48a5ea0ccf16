/** Describes what a map's or step's job is waiting for while all providers are busy or cannot be paid. */
import { RefusalCode } from '../../../protocol/messages/messages.ts'
import { JobPhase, type JobView } from '../../jobs/job.ts'
import type { ProgramJob } from './program-job.ts'
import { busyProvidersText, priceProblemText, unansweredText } from './replicas/replica-progress.ts'
import { poolWaitText } from '../../core/text/waiting-for-busy.ts'
import { waitsForText } from '../../core/text/waits-for.ts'

const MB_PER_MIB = 1.048_576

/**
 * Returns a text such as `needs a provider with 2 cores and 4 GB free: 1 that would fit is busy`. Empty if the job is
 * not waiting for such a reason.
 * `job.funnel` summarizes the search for providers, with their refusals. `needs.packed` means that a job without GPUs
 * may share a machine with other jobs.
 * @param jobs returns all jobs of this node
 */
export function waitingText({ needs }: ProgramJob, job: JobView | undefined, jobs: () => readonly JobView[]): string {
  if (job === undefined || (job.phase !== JobPhase.waiting && job.waiting === undefined)) return job?.unpayable ?? ''
  if (job.waitsFor !== undefined) return waitsForText(job.waitsFor)
  if (poolWaitText(job.waiting) !== '') return poolWaitText(job.waiting)
  if (job.waiting?.outdated !== undefined || job.waiting?.queue?.gpuLimit !== undefined) return job.waiting.why
  if (job.waiting?.closed !== undefined) return priceProblemText(job.funnel) || job.waiting.why
  if (!job.funnel.refusals.some(({ code }) => code === RefusalCode.busy))
    return priceProblemText(job.funnel) || unansweredText(job.funnel)
  const providers = needs.nodes === 1 ? 'a provider' : `${needs.nodes} providers`
  const hint =
    needs.gpus === undefined && needs.packed !== true
      ? '; set --memory to share a machine that has the full sandbox'
      : ''
  const queueText = job.waiting?.queue === undefined ? '' : `; ${job.waiting.why}`
  return `needs ${providers} with ${requiredResourcesText(needs)}${busyProvidersText(job.funnel, jobs())}${queueText}${hint}`
}

function requiredResourcesText({ gpus, packed, cpus, memoryMib }: ProgramJob['needs']): string {
  if (gpus !== undefined) return gpus.count === 1 ? 'a free GPU' : `${gpus.count} free GPUs`
  if (packed !== true) return 'no other CPU job'
  const gb = Number(((memoryMib * MB_PER_MIB) / 1000).toFixed(2))
  return `${cpus} ${cpus === 1 ? 'core' : 'cores'} and ${gb} GB free`
}
