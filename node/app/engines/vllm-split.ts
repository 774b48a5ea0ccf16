/** Lets vLLM run a model in uneven pipeline stages if no single GPU has room for it. */
import { type ModelShape, shapeOf } from '../../workloads/fine-tuning/model-shape.ts'
import { flagLabel } from '../submit/job/needs.ts'
import { gpus } from '../submit/job/values.ts'
import { configOf, loadTimeFor, MODEL_DATASET, type Service, type ServeRequest } from './engine.ts'
import { GPU_OVERHEAD_GB, GPU_SHARE, weightsGb } from './memory.ts'
import { safetensorsFiles } from './mergeable.ts'

const MIB = 2 ** 20
/** The minimum context length that the stages must have memory for, in tokens. vLLM uses a longer one if it fits. */
const MIN_CONTEXT_TOKENS = 4096
/** Network round trips per worker and token, measured on CPUs. */
const ROUND_TRIPS = 3.25
/**
 * Model types for which vLLM allocates the embedding only on the first stage, and the output layer only on the last.
 * For other types it allocates both on every stage.
 */
const EMBEDDINGS_AT_ENDS_TYPES = ['llama', 'mistral', 'phi3', 'qwen2', 'qwen3']
/** Flags that set the parallelism, or change how much GPU memory the model gets. */
const LAYOUT_FLAGS = /^(-[tpd]p|--(\w+[-_]parallel|nnodes|config|speculative|gpu[-_]memory|kv[-_]cache[-_]memory))/

/**
 * Adds the data needed to split the model. Returns the service unchanged if the user has chosen a layout, or if the
 * model is not a plain language model.
 */
export function withStages(service: Service, request: ServeRequest): Service {
  const gb = weightsGb(request)
  const shape = splittableShape(request)
  if (gb === undefined || shape === undefined || !isAutomatic(request)) return service
  const { layers, hidden, vocabulary, keyWidth, isTied, hasExperts, modelType } = shape
  // Embeddings and the KV cache use 16 bits per value, even in quantized models.
  const embeddingBytes = 2 * vocabulary * hidden
  const embeddingAndOutputBytes = embeddingBytes * (isTied ? 1 : 2)
  const cacheBytesPerLayer = 2 * 2 * keyWidth * contextIn(request.words)
  const hasEmbeddingsAtEnds = EMBEDDINGS_AT_ENDS_TYPES.includes(modelType)
  const mib = (bytes: number): number => Math.ceil(bytes / GPU_SHARE / MIB)
  return {
    ...service,
    flags: { loadTime: loadTimeFor(gb), ...service.flags },
    command: ['python', 'vllm_split.py', hasEmbeddingsAtEnds ? 'ends' : 'everywhere', ...service.command],
    split: {
      layers,
      layerMib: mib(Math.max(0, gb * 1e9 - embeddingAndOutputBytes) / layers + cacheBytesPerLayer),
      memberMib: mib(GPU_OVERHEAD_GB * 1e9 + (hasEmbeddingsAtEnds ? 0 : embeddingAndOutputBytes)),
      firstMib: hasEmbeddingsAtEnds ? mib(embeddingBytes) : 0,
      lastMib: hasEmbeddingsAtEnds ? mib(embeddingBytes) : 0,
      data: MODEL_DATASET,
      firstHasData: false,
      // The stages' connections have no authentication, so each job needs its own network namespace.
      isolation: 'network',
      // No token rate estimate for MoE models: the share of experts that a token reads is unknown.
      ...(!hasExperts && { token: { roundTrips: ROUND_TRIPS, readMib: Math.ceil((gb * 1e9) / MIB) } })
    }
  }
}

function isAutomatic({ flags, words }: ServeRequest): boolean {
  const { count, minMemoryGb } = gpus(flagLabel('gpus'), String(flags.gpus))
  const isCustomized = [flags.nodes, flags.workingDir, flags.image].some((flag) => flag !== undefined)
  return count === 1 && minMemoryGb === 0 && !isCustomized && !words.some((word) => LAYOUT_FLAGS.test(word))
}

function splittableShape(request: ServeRequest): ModelShape | undefined {
  const { model } = request
  const config = configOf(request)
  const isText = String(config['architectures']).endsWith('ForCausalLM') && !('text_config' in config)
  // If the repository has Mistral's native format, vLLM loads that, and its tensors have different names.
  if (!isText || model === undefined || model.paths.some((path) => /^consolidated.*\.safetensors$/.test(path)))
    return undefined
  return safetensorsFiles(model).length > 0 ? shapeOf(model) : undefined
}

function contextIn(words: readonly string[]): number {
  const [, tokens, thousands] = /.*--max[-_]model[-_]len[= ]([\d.]+)(k?)/i.exec(words.join(' ')) ?? []
  return Number(tokens) * (thousands ? 1024 : 1) || MIN_CONTEXT_TOKENS
}
