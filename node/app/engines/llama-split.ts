/** Estimates the GPU memory that `llama-server` needs for a GGUF model, on one provider and split by layers. */
import type { Split } from '../../../protocol/fit/split.ts'
import { MODEL_DATASET } from './engine.ts'
import type { Gguf } from './gguf.ts'

const MIB = 2 ** 20
/** The defaults of `llama_nodes.py` and of llama.cpp, in tokens. */
const DEFAULT_CONTEXT = 8192
const DEFAULT_MICRO_BATCH = 512
/** Memory for the driver's context, and for activations other than attention scores and logits. */
const RUNTIME_MIB = 512
/** Bytes per KV cache value, keyed by the first two characters of the cache type. */
const CACHE_BYTES: Readonly<Record<string, number>> = { f3: 4, q8: 1.0625, q5: 0.75, q4: 0.625, iq: 0.625 }

/** Returns the value of a `llama-server` flag. The last occurrence wins. */
export function flagValue(engineArgs: readonly string[], ...names: string[]): string | undefined {
  return engineArgs.findLast((_, at) => names.includes(engineArgs[at - 1]?.replaceAll('_', '-') ?? ''))
}

/**
 * Returns the memory needed on a single GPU, and the sizes with which the node plans a split. In `split`, `memberMib`
 * is the overhead of each provider, `firstMib` and `lastMib` are the extra memory of the first and last one, and
 * `smaller` lists smaller quantizations.
 * @param engineArgs the user's engine flags
 */
export function llamaMemory(
  gguf: Gguf,
  engineArgs: readonly string[]
): { unsplitMib: number; split: Split } | undefined {
  const { numbers, tensors, quantizations } = gguf
  const layers = numbers['block_count'] ?? 0
  if (layers === 0 || layers > tensors.length) return undefined
  const mibOf = (name: RegExp): number =>
    tensors.reduce((sum, tensor) => sum + (name.test(tensor.name) ? tensor.bytes : 0), 0) / MIB
  const context =
    Number(flagValue(engineArgs, '--ctx-size', '-c') ?? DEFAULT_CONTEXT) || numbers['context_length'] || DEFAULT_CONTEXT
  const batch = Number(flagValue(engineArgs, '--ubatch-size', '-ub')) || DEFAULT_MICRO_BATCH
  const cacheMib = (context * cacheBytesPerToken(gguf, engineArgs)) / MIB
  const largestLayerMib = Math.max(...Array.from({ length: layers }, (_, at) => mibOf(new RegExp(`^blk\\.${at}\\.`))))
  // The input embeddings stay in RAM, unless they are also the output layer.
  const outputMib = mibOf(/^output\./) || mibOf(/^token_embd\./)
  const logitsMib = (4 * batch * (tensors.find(({ name }) => name === 'token_embd.weight')?.rows ?? 0)) / MIB
  // Split models run without flash attention by default, and then hold all attention scores of a batch in memory.
  const isFlash = flagValue(engineArgs, '--flash-attn', '-fa') === 'on'
  const scoresMib = isFlash ? 0 : (4 * batch * context * (numbers['attention.head_count'] ?? 0)) / MIB
  const weightsMib = mibOf(/^blk\./) + outputMib
  const idleExpertShare = 1 - (numbers['expert_used_count'] || 1) / (numbers['expert_count'] || 1)
  const smaller = quantizations
    .map(({ label, bytes }) => ({ label, share: bytes / MIB / mibOf(/^/) }))
    .filter(({ share }) => share < 1)
    .sort((a, b) => b.share - a.share)
    .map(({ label, share }) => ({
      label,
      totalMib: Math.ceil(share * (layers * largestLayerMib + outputMib) + layers * cacheMib + logitsMib)
    }))
  return {
    unsplitMib: weightsMib + layers * cacheMib + logitsMib + RUNTIME_MIB,
    split: {
      layers,
      layerMib: Math.ceil(largestLayerMib + cacheMib),
      memberMib: Math.ceil(RUNTIME_MIB + scoresMib),
      firstMib: Math.ceil(outputMib + logitsMib),
      lastMib: 0,
      data: MODEL_DATASET,
      firstHasData: true,
      token: { roundTrips: 1, readMib: Math.ceil(weightsMib - idleExpertShare * mibOf(/_exps\./)) },
      smaller
    }
  }
}

/** For one layer. Layers with a sliding window need less. */
function cacheBytesPerToken({ numbers }: Gguf, engineArgs: readonly string[]): number {
  const heads = numbers['attention.head_count'] ?? 0
  const bytesOf = (part: 'key' | 'value'): number => {
    const type = flagValue(engineArgs, `--cache-type-${part[0]}`, `-ct${part[0]}`) ?? ''
    const length = numbers[`attention.${part}_length`] ?? (numbers['embedding_length'] ?? 0) / (heads || 1)
    return length * (CACHE_BYTES[type.slice(0, 2)] ?? 2)
  }
  return (numbers['attention.head_count_kv'] ?? heads) * (bytesOf('key') + bytesOf('value'))
}
