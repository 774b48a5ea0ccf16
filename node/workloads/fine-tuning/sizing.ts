/** Turns a fine-tuning job's memory estimate into GPU requirements. */
import { modelMib, type Split } from '../../../protocol/fit/split.ts'
import type { GpuRequest } from '../../../protocol/messages/messages.ts'
import { type BaseBits, gpuGb, type TrainingMemory } from './memory.ts'

interface Sizable {
  needs: { gpus?: Pick<GpuRequest, 'count' | 'minMemoryGb' | 'maxMemoryGb'> | undefined }
  env: Record<string, string>
  split?: Split | undefined
}

/** Whether the job requests one GPU without specifying its memory. */
export function isAutoSized({ needs: { gpus } }: Pick<Sizable, 'needs'>): boolean {
  return gpus?.count === 1 && gpus.minMemoryGb === 0 && gpus.maxMemoryGb === 0
}

/**
 * Requests a GPU that fits the model at the precision `BASE_BITS`, with a split over several GPUs as the fallback. With
 * `auto`, 4 bits are enough.
 */
export function withGpuSizing<Job extends Sizable>(job: Job, memory: TrainingMemory): Job {
  const { needs } = job
  if (needs.gpus === undefined) return job
  const env = { GPU_MIB_FOR_16_BITS: String(memory.gpuMib[16]), ...job.env }
  if (!isAutoSized(job)) return { ...job, env }
  const bits = job.env['BASE_BITS'] === '16' ? 16 : 4
  const gpus = { ...needs.gpus, minMemoryGb: gpuGb(memory.gpuMib[bits]) }
  const split = splitOf(memory, bits, job.env['BASE_DATA'])
  return { ...job, env, needs: { ...needs, gpus }, ...(split && { split }) }
}

/**
 * How to divide the model's layers among several GPUs. `data` names the dataset with the base model. Undefined if the
 * model cannot be split.
 */
function splitOf(
  { stages, unsplittable }: TrainingMemory,
  bits: BaseBits,
  data: string | undefined
): Split | undefined {
  if (data === undefined || unsplittable !== undefined) return undefined
  const splitAt = (precision: BaseBits): Split => ({ ...stages[precision], data, firstHasData: false })
  return bits === 4
    ? splitAt(4)
    : { ...splitAt(16), smaller: [{ label: '--base-bits 4', totalMib: modelMib(splitAt(4)) }] }
}
