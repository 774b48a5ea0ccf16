/** Chooses between 16 bits on one GPU, 4 bits on one GPU, and a split. */
import { EndCause, RefusalCode } from '../../../../protocol/messages/messages.ts'
import type { JobView } from '../../../jobs/job.ts'
import { gpuGb, splittableTypes, type TrainingMemory } from '../../../workloads/fine-tuning/memory.ts'
import { isAutoSized, sized } from '../../../workloads/fine-tuning/sizing.ts'
import { CliError } from '../../command/errors.ts'
import { ExitCode } from '../../command/exit-codes.ts'
import { plain } from '../../format/text.ts'
import type { Submission } from '../../submit/job/submission.ts'

/** Resolves with the end of a dry run. Unlike adverts, bids reflect privacy rules, prices and drivers. */
export type Probe = (job: Submission) => Promise<Pick<JobView, 'outcome' | 'funnel'>>

/** @throws CliError if only a split would fit, and the model cannot be split */
export async function place(job: Submission, memory: TrainingMemory, probe: Probe): Promise<Submission> {
  const least = sized(job, memory)
  if (!isAutoSized(job)) return least
  const ask = async (asked: Submission): Promise<{ fits: boolean; codes: string[] }> => {
    const { outcome, funnel } = await probe({ ...asked, split: undefined, dryRun: true, confirm: false, waitMs: 0 })
    const hasPoolRoom = (funnel.pools ?? []).some(({ room, problem }) => room > 0 && problem === undefined)
    return {
      fits: outcome?.cause === EndCause.succeeded || hasPoolRoom,
      codes: funnel.refusals.map(({ code }) => code)
    }
  }
  const leastGb = least.needs.gpus?.minMemoryGb ?? 0
  // Asking only for the least could lease a small GPU while a large one is free.
  if ((job.env['BASE_BITS'] ?? 'auto') === 'auto' && gpuGb(memory.gpuMib[16]) > leastGb) {
    const wide = sized({ ...job, env: { ...job.env, BASE_BITS: '16' } }, memory)
    if ((await ask(wide)).fits) return wide
  }
  if (least.split !== undefined) return least
  const { fits, codes } = await ask(least)
  if (fits || codes.includes(RefusalCode.busy) || !codes.includes(RefusalCode.gpuMemory)) return least
  throw new CliError(
    ExitCode.noProvider,
    'ERR_NOT_SPLITTABLE',
    `no provider offers this job a GPU with ${leastGb} GB, and the model cannot be split: ${plain(memory.unsplittable ?? '')}`,
    `lower --max-tokens, or use a smaller model, or safetensors of one of these architectures: ${splittableTypes().join(', ')}`
  )
}
