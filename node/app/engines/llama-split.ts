/** Estimates the GPU memory that `llama-server` needs for a GGUF model, on one provider and split by layers. */
import type { Split } from '../../../protocol/fit/split.ts'
import { MODEL_SET } from './engine.ts'
import type { Gguf } from './gguf.ts'

const MIB = 2 ** 20
/** The defaults of `llama_nodes.py` and of llama.cpp, in tokens. */
const CONTEXT = 8192
const MICRO_BATCH = 512
/** The driver's context, and the activations besides attention scores and logits. */
const RUNTIME_MIB = 512
/** The bytes of a value in the KV cache, by the start of its type's name. */
const CACHE_BYTES: Readonly<Record<string, number>> = { f3: 4, q8: 1.0625, q5: 0.75, q4: 0.625, iq: 0.625 }

/** The value of a flag of `llama-server`, of which the last one counts. */
export function flagValue(words: readonly string[], ...names: string[]): string | undefined {
  return words.findLast((_, at) => names.includes(words[at - 1]?.replaceAll('_', '-') ?? ''))
}

/** @param words the user's engine flags */
export function llamaMemory(gguf: Gguf, words: readonly string[]): { unsplitMib: number; split: Split } | undefined {
  const { numbers, tensors, quantizations } = gguf
  const layers = numbers['block_count'] ?? 0
  if (layers === 0 || layers > tensors.length) return undefined
  const mibOf = (name: RegExp): number =>
    tensors.reduce((sum, tensor) => sum + (name.test(tensor.name) ? tensor.bytes : 0), 0) / MIB
  const context = Number(flagValue(words, '--ctx-size', '-c') ?? CONTEXT) || numbers['context_length'] || CONTEXT
  const batch = Number(flagValue(words, '--ubatch-size', '-ub')) || MICRO_BATCH
  const cacheMib = (context * cacheBytesPerToken(gguf, words)) / MIB
  const largestMib = Math.max(...Array.from({ length: layers }, (_, at) => mibOf(new RegExp(`^blk\\.${at}\\.`))))
  // The input embeddings stay in RAM, unless they are also the output layer.
  const outputMib = mibOf(/^output\./) || mibOf(/^token_embd\./)
  const logitsMib = (4 * batch * (tensors.find(({ name }) => name === 'token_embd.weight')?.rows ?? 0)) / MIB
  // Splits run without flash attention by default, and then hold all attention scores of a batch.
  const isFlash = flagValue(words, '--flash-attn', '-fa') === 'on'
  const scoresMib = isFlash ? 0 : (4 * batch * context * (numbers['attention.head_count'] ?? 0)) / MIB
  const weightsMib = mibOf(/^blk\./) + outputMib
  const idleExperts = 1 - (numbers['expert_used_count'] || 1) / (numbers['expert_count'] || 1)
  const smaller = quantizations
    .map(({ label, bytes }) => ({ label, share: bytes / MIB / mibOf(/^/) }))
    .filter(({ share }) => share < 1)
    .sort((a, b) => b.share - a.share)
    .map(({ label, share }) => ({
      label,
      totalMib: Math.ceil(share * (layers * largestMib + outputMib) + layers * cacheMib + logitsMib)
    }))
  return {
    unsplitMib: weightsMib + layers * cacheMib + logitsMib + RUNTIME_MIB,
    split: {
      layers,
      layerMib: Math.ceil(largestMib + cacheMib),
      memberMib: Math.ceil(RUNTIME_MIB + scoresMib),
      firstMib: Math.ceil(outputMib + logitsMib),
      lastMib: 0,
      data: MODEL_SET,
      firstHasData: true,
      token: { roundTrips: 1, readMib: Math.ceil(weightsMib - idleExperts * mibOf(/_exps\./)) },
      smaller
    }
  }
}

/** For one layer. Layers with a sliding window need less. */
function cacheBytesPerToken({ numbers }: Gguf, words: readonly string[]): number {
  const heads = numbers['attention.head_count'] ?? 0
  const bytesOf = (part: 'key' | 'value'): number => {
    const type = flagValue(words, `--cache-type-${part[0]}`, `-ct${part[0]}`) ?? ''
    const length = numbers[`attention.${part}_length`] ?? (numbers['embedding_length'] ?? 0) / (heads || 1)
    return length * (CACHE_BYTES[type.slice(0, 2)] ?? 2)
  }
  return (numbers['attention.head_count_kv'] ?? heads) * (bytesOf('key') + bytesOf('value'))
}
