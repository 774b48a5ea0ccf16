/** The dimensions of a language model, from its `config.json`. */
import { type KnownModel, modelConfigIn } from '../../files/models/known-model.ts'

/** The default vocabulary size. Gemma 3's config omits its size, which is the largest in common use. */
const LARGEST_VOCABULARY = 262_208
/**
 * The multimodal architectures that transformers loads as causal language models: either completely, or only their text
 * part.
 */
export const FULLY_LOADED_MODEL_TYPES = ['gemma3', 'gemma3n', 'gemma4', 'gemma4_unified']
export const TEXT_ONLY_MODEL_TYPES = ['llama4', 'mllama', 'qwen3_5', 'qwen3_5_moe']

export interface ModelShape {
  modelType: string
  layers: number
  hidden: number
  intermediate: number
  vocabulary: number
  /** The projection widths, summed over all attention heads. */
  queryWidth: number
  keyWidth: number
  /** The size of a weight in the model's files. */
  bytesPerWeight: number
  /** Whether the output layer shares the embedding's weights. */
  isTied: boolean
  isQuantized: boolean
  hasExperts: boolean
  /** The number of experts per layer. Zero for a dense model. */
  experts: number
  expertIntermediate: number
}

export function shapeOf(model: Pick<KnownModel, 'texts'>): ModelShape | undefined {
  const rootConfig = modelConfigIn(model, 'config.json')
  const config = { ...rootConfig, ...(Object(rootConfig['text_config']) as Record<string, unknown>) }
  const size = (...names: string[]): number | undefined =>
    names.map((name) => config[name]).find((value): value is number => Number.isInteger(value) && Number(value) > 0)
  const layers = size('num_hidden_layers', 'n_layer')
  const hidden = size('hidden_size', 'n_embd')
  if (layers === undefined || hidden === undefined) return undefined
  const heads = size('num_attention_heads', 'n_head') ?? 1
  const headDim = size('head_dim') ?? hidden / heads
  const experts = size('num_experts', 'num_local_experts', 'n_routed_experts') ?? 0
  return {
    modelType: typeof rootConfig['model_type'] === 'string' ? rootConfig['model_type'] : 'unknown',
    layers,
    hidden,
    intermediate: size('intermediate_size', 'n_inner') ?? 4 * hidden,
    vocabulary: size('vocab_size') ?? LARGEST_VOCABULARY,
    queryWidth: heads * headDim,
    keyWidth: (size('num_key_value_heads') ?? heads) * headDim,
    bytesPerWeight: (config['dtype'] ?? config['torch_dtype']) === 'float32' ? 4 : 2,
    isTied: config['tie_word_embeddings'] !== false,
    isQuantized: config['quantization_config'] instanceof Object,
    hasExperts: experts > 0,
    experts,
    expertIntermediate: size('moe_intermediate_size', 'intermediate_size') ?? 4 * hidden
  }
}
