/** Checks that a model fits in a replica's memory, before any provider installs packages. */
import { formatGpuRequest } from '../../../protocol/fit/gpu-grammar.ts'
import { marketedSizes } from '../../../protocol/fit/gpu-models.ts'
import { sizeOfModel } from '../../files/models/known-model.ts'
import { UsageError } from '../command/errors.ts'
import { flagLabel } from '../submit/job/needs.ts'
import { gpus, memoryMib } from '../submit/job/values.ts'
import { CACHE_SHARE, configOf, type ServeRequest } from './engine.ts'

const GB = 1e9
const MIB = 2 ** 20
/** The memory overhead of vLLM and llama.cpp on CPUs, without a model. */
export const VLLM_GB = 2
export const LLAMA_GB = 0.2
/** The context of a small model needs more memory than its weights. For other models it needs about 1 GB. */
export const llamaContextGb = (gb: number): number => Math.min(1, 2 * gb) + gb / 10
/** vLLM leaves 10% of GPU memory unused, and needs some of the rest as working memory. */
export const GPU_SHARE = 0.9
export const GPU_OVERHEAD_GB = 1
/** Engine flags that make the weights smaller in memory than on disk. */
const WEIGHT_REDUCING_FLAGS =
  /^--(quantization|cpu-offload|kv-offloading|offload|load-format|hf-overrides|config-format)\b|^-q\b/

/** The size of the weights per provider. Undefined if unknown. */
export function weightsGb(request: ServeRequest): number | undefined {
  const { model, flags, words } = request
  const bytes = model && sizeOfModel(model)
  if (model === undefined || bytes === undefined || words.some((word) => WEIGHT_REDUCING_FLAGS.test(word)))
    return undefined
  const config = configOf(request)
  // Engines load float32 weights in half precision.
  const isFloat32 = [config['dtype'], config['torch_dtype']].includes('float32')
  return bytes / (isFloat32 ? 2 : 1) / GB / Number(flags.nodes ?? 1)
}

/**
 * Returns the `--gpus` value, with the minimum GPU memory defaulting to what the weights need. Throws a UsageError if
 * the user requested too little.
 */
export function gpusFor(request: ServeRequest): string {
  const { flags } = request
  const gpusFlag = String(flags.gpus ?? '')
  const gpuRequest = gpus(flagLabel('gpus'), gpusFlag)
  const gb = weightsGb(request)
  if (gb === undefined) return gpusFlag
  const minMemoryGb = Math.ceil((gb / gpuRequest.count + GPU_OVERHEAD_GB) / GPU_SHARE)
  const { minMemoryGb: min, maxMemoryGb: max } = gpuRequest
  if (min >= minMemoryGb) return gpusFlag
  const needed = formatGpuRequest({ ...gpuRequest, models: [], minMemoryGb, maxMemoryGb: 0 })
  // Most GPU models come in only one memory size.
  const sizes = gpuRequest.models.map((name) => Math.max(0, ...marketedSizes(name)) || Infinity)
  const largestGb = Math.min(max || Infinity, sizes.length === 0 ? Infinity : Math.max(...sizes))
  if (min === 0 && largestGb >= minMemoryGb) return formatGpuRequest({ ...gpuRequest, minMemoryGb })
  throw insufficientMemoryError(request, gb, `--gpus ${gpusFlag}`, `each GPU needs ${minMemoryGb} GB: --gpus ${needed}`)
}

/** An engine's memory requirements on CPUs. */
export interface MemoryProfile {
  /** The minimum memory to request if the user gave no `--memory`. */
  usual: string
  /** The engine's overhead on top of the weights. */
  engineGb: number
  /** Memory for the context, in addition to the share reserved for the KV cache (`CACHE_SHARE`). */
  contextGb?: (weightsGb: number) => number
  /** The size of the weights in memory, if it differs from their size on disk. */
  gb?: number | undefined
  /** The smallest fraction of weights plus overhead with which the engine still runs. @default 1 */
  leastShare?: number
}

/**
 * The memory to request for a CPU replica.
 * @throws UsageError if `--memory` is too low
 */
export function memoryFor(request: ServeRequest, profile: MemoryProfile): string {
  const { usual, engineGb, contextGb = () => 0, gb = weightsGb(request), leastShare = 1 } = profile
  const { flags } = request
  if (gb === undefined) return flags.memory ?? usual
  const needed = `${Math.ceil((gb + engineGb + contextGb(gb)) / (1 - CACHE_SHARE))}GB`
  const mib = (text: string): number => memoryMib(flagLabel('memory'), text)
  if (flags.memory === undefined) return mib(needed) > mib(usual) ? needed : usual
  if ((mib(flags.memory) * MIB) / GB >= (gb + engineGb) * leastShare) return flags.memory
  throw insufficientMemoryError(request, gb, `--memory ${flags.memory}`, `request more: --memory ${needed}`)
}

function insufficientMemoryError(
  { repository, flags }: ServeRequest,
  gb: number,
  flagText: string,
  fix: string
): UsageError {
  const perProvider = Number(flags.nodes ?? 1) > 1 ? ' on each provider' : ''
  return new UsageError(
    `${repository} has ${gb.toFixed(1)} GB of weights${perProvider}, which do not fit in ${flagText}`,
    fix
  )
}
