/** Checks that a model fits in a replica's memory, before any provider installs packages. */
import { formatGpuRequest } from '../../../protocol/fit/gpu-grammar.ts'
import { marketedSizes } from '../../../protocol/fit/gpu-models.ts'
import { sizeOfModel } from '../../files/models/known-model.ts'
import { UsageError } from '../command/errors.ts'
import { flagLabel } from '../submit/job/needs.ts'
import { gpus, memoryMib } from '../submit/job/values.ts'
import { CACHE_SHARE, configOf, type Wanted } from './engine.ts'

const GB = 1e9
const MIB = 2 ** 20
/** The memory overhead of vLLM and llama.cpp on CPUs, without a model. */
export const VLLM_GB = 2
export const LLAMA_GB = 0.2
/** The context of a small model needs more memory than its weights. For other models it needs about 1 GB. */
export const llamaContextGb = (gb: number): number => Math.min(1, 2 * gb) + gb / 10
/** vLLM leaves 10% of GPU memory unused, and needs some of the rest as working memory. */
export const GPU_SHARE = 0.9
export const GPU_BESIDE_GB = 1
/** Flags with which weights take less memory than their files do. */
const SMALLER = /^--(quantization|cpu-offload|kv-offloading|offload|load-format|hf-overrides|config-format)\b|^-q\b/

/** The size of the weights per provider. Undefined if unknown. */
export function weightsGb(wanted: Wanted): number | undefined {
  const { model, flags, words } = wanted
  const bytes = model && sizeOfModel(model)
  if (model === undefined || bytes === undefined || words.some((word) => SMALLER.test(word))) return undefined
  const config = configOf(wanted)
  // Engines load float32 weights in half precision.
  const isWide = [config['dtype'], config['torch_dtype']].includes('float32')
  return bytes / (isWide ? 2 : 1) / GB / Number(flags.nodes ?? 1)
}

/**
 * The GPU request, with the memory that the weights need as its default. Throws a UsageError if the user requested too
 * little.
 */
export function gpusFor(wanted: Wanted): string {
  const { flags } = wanted
  const typed = String(flags.gpus ?? '')
  const asked = gpus(flagLabel('gpus'), typed)
  const gb = weightsGb(wanted)
  if (gb === undefined) return typed
  const minMemoryGb = Math.ceil((gb / asked.count + GPU_BESIDE_GB) / GPU_SHARE)
  const { minMemoryGb: min, maxMemoryGb: max } = asked
  if (min >= minMemoryGb) return typed
  const needed = formatGpuRequest({ ...asked, models: [], minMemoryGb, maxMemoryGb: 0 })
  // Most GPU models come in only one memory size.
  const sizes = asked.models.map((name) => Math.max(0, ...marketedSizes(name)) || Infinity)
  const most = Math.min(max || Infinity, sizes.length === 0 ? Infinity : Math.max(...sizes))
  if (min === 0 && most >= minMemoryGb) return formatGpuRequest({ ...asked, minMemoryGb })
  throw tooLittle(wanted, gb, `--gpus ${typed}`, `each GPU needs ${minMemoryGb} GB: --gpus ${needed}`)
}

/** An engine's memory requirements on CPUs. */
export interface Taken {
  /** The least memory to request if the user gave no `--memory`. */
  usual: string
  /** The engine's overhead on top of the weights. */
  engineGb: number
  /** Memory for the context, in addition to `CACHE_SHARE`. */
  contextGb?: (weightsGb: number) => number
  /** The size of the weights in memory, if it differs from their size on disk. */
  gb?: number | undefined
  /** The smallest fraction of weights plus overhead with which the engine still runs. @default 1 */
  leastShare?: number
}

/** The memory to request for a CPU replica. @throws UsageError if `--memory` is too low */
export function memoryFor(wanted: Wanted, taken: Taken): string {
  const { usual, engineGb, contextGb = () => 0, gb = weightsGb(wanted), leastShare = 1 } = taken
  const { flags } = wanted
  if (gb === undefined) return flags.memory ?? usual
  const needed = `${Math.ceil((gb + engineGb + contextGb(gb)) / (1 - CACHE_SHARE))}GB`
  const mib = (text: string): number => memoryMib(flagLabel('memory'), text)
  if (flags.memory === undefined) return mib(needed) > mib(usual) ? needed : usual
  if ((mib(flags.memory) * MIB) / GB >= (gb + engineGb) * leastShare) return flags.memory
  throw tooLittle(wanted, gb, `--memory ${flags.memory}`, `request more: --memory ${needed}`)
}

function tooLittle({ repository, flags }: Wanted, gb: number, asked: string, fix: string): UsageError {
  const part = Number(flags.nodes ?? 1) > 1 ? ' on each provider' : ''
  return new UsageError(`${repository} has ${gb.toFixed(1)} GB of weights${part}, which do not fit in ${asked}`, fix)
}
