/**
 * Chooses how to place a fine-tuning job: 16-bit weights on one GPU, 4-bit weights on one GPU, or split across
 * providers.
 */
import { EndCause, RefusalCode } from '../../../../protocol/messages/messages.ts'
import type { JobView } from '../../../jobs/job.ts'
import { gpuGb, splittableTypes, type TrainingMemory } from '../../../workloads/fine-tuning/memory.ts'
import { isAutoSized, withGpuSizing } from '../../../workloads/fine-tuning/sizing.ts'
import { CliError } from '../../command/errors.ts'
import { ExitCode } from '../../command/exit-codes.ts'
import { plain } from '../../format/text.ts'
import type { Submission } from '../../submit/job/submission.ts'

/**
 * Submits a dry run and resolves with its outcome. It collects real bids, which unlike adverts reflect privacy rules,
 * prices and drivers.
 */
export type Probe = (job: Submission) => Promise<Pick<JobView, 'outcome' | 'funnel'>>

/** @throws CliError if only a split would fit, and the model cannot be split */
export async function placeTraining(job: Submission, memory: TrainingMemory, probe: Probe): Promise<Submission> {
  const minimalJob = withGpuSizing(job, memory)
  if (!isAutoSized(job)) return minimalJob
  const tryJob = async (candidate: Submission): Promise<{ fits: boolean; codes: string[] }> => {
    const { outcome, funnel } = await probe({ ...candidate, split: undefined, dryRun: true, confirm: false, waitMs: 0 })
    const hasPoolRoom = (funnel.pools ?? []).some(({ room, problem }) => room > 0 && problem === undefined)
    return {
      fits: outcome?.cause === EndCause.succeeded || hasPoolRoom,
      codes: funnel.refusals.map(({ code }) => code)
    }
  }
  const minimalGb = minimalJob.needs.gpus?.minMemoryGb ?? 0
  // Try 16 bits first. Requesting only the minimum could lease a small GPU while a large one is free.
  if ((job.env['BASE_BITS'] ?? 'auto') === 'auto' && gpuGb(memory.gpuMib[16]) > minimalGb) {
    const sixteenBitJob = withGpuSizing({ ...job, env: { ...job.env, BASE_BITS: '16' } }, memory)
    if ((await tryJob(sixteenBitJob)).fits) return sixteenBitJob
  }
  if (minimalJob.split !== undefined) return minimalJob
  const { fits, codes } = await tryJob(minimalJob)
  if (fits || codes.includes(RefusalCode.busy) || !codes.includes(RefusalCode.gpuMemory)) return minimalJob
  throw new CliError(
    ExitCode.noProvider,
    'ERR_NOT_SPLITTABLE',
    `no provider offers this job a GPU with ${minimalGb} GB, and the model cannot be split: ${plain(memory.unsplittable ?? '')}`,
    `lower --max-tokens, or use a smaller model, or safetensors of one of these architectures: ${splittableTypes().join(', ')}`
  )
}
