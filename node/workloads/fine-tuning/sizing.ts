/** Turns the memory estimate of a fine-tuning into what its job asks of GPUs. */
import { modelMib, type Split } from '../../../protocol/fit/split.ts'
import type { GpuRequest } from '../../../protocol/messages/messages.ts'
import { type BaseBits, gpuGb, type TrainingMemory } from './memory.ts'

interface Sizable {
  needs: { gpus?: Pick<GpuRequest, 'count' | 'minMemoryGb' | 'maxMemoryGb'> | undefined }
  env: Record<string, string>
  split?: Split | undefined
}

/** Whether the job wants one GPU, and leaves its memory to Swarm. */
export function isAutoSized({ needs: { gpus } }: Pick<Sizable, 'needs'>): boolean {
  return gpus?.count === 1 && gpus.minMemoryGb === 0 && gpus.maxMemoryGb === 0
}

/** Asks for a GPU that fits `BASE_BITS`, or else for a split. With `auto`, 4 bits are enough. */
export function sized<Job extends Sizable>(job: Job, memory: TrainingMemory): Job {
  const { needs } = job
  if (needs.gpus === undefined) return job
  const env = { GPU_MIB_FOR_16_BITS: String(memory.gpuMib[16]), ...job.env }
  if (!isAutoSized(job)) return { ...job, env }
  const bits = job.env['BASE_BITS'] === '16' ? 16 : 4
  const gpus = { ...needs.gpus, minMemoryGb: gpuGb(memory.gpuMib[bits]) }
  const split = splitOf(memory, bits, job.env['BASE_DATA'])
  return { ...job, env, needs: { ...needs, gpus }, ...(split && { split }) }
}

function splitOf(
  { stages, unsplittable }: TrainingMemory,
  bits: BaseBits,
  data: string | undefined
): Split | undefined {
  if (data === undefined || unsplittable !== undefined) return undefined
  const at = (each: BaseBits): Split => ({ ...stages[each], data, firstHasData: false })
  return bits === 4 ? at(4) : { ...at(16), smaller: [{ label: '--base-bits 4', totalMib: modelMib(at(4)) }] }
}
