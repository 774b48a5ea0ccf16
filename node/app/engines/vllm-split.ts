/** Lets vLLM run a model in uneven pipeline stages if no single GPU has room for it. */
import { type ModelShape, shapeOf } from '../../workloads/fine-tuning/model-shape.ts'
import { flagLabel } from '../submit/job/needs.ts'
import { gpus } from '../submit/job/values.ts'
import { configOf, loadTimeFor, MODEL_SET, type Service, type Wanted } from './engine.ts'
import { GPU_BESIDE_GB, GPU_SHARE, weightsGb } from './memory.ts'
import { safetensorsFiles } from './mergeable.ts'

const MIB = 2 ** 20
/** The least context that the stages must have room for, in tokens. vLLM uses a longer one if it fits. */
const CONTEXT = 4096
/** Per worker and token, measured on CPUs. */
const ROUND_TRIPS = 3.25
/** For other model types, vLLM allocates the embedding and the output layer on every stage. */
const ENDS_ONLY = ['llama', 'mistral', 'phi3', 'qwen2', 'qwen3']
/** Flags that arrange the GPUs, or change how much of their memory the model gets. */
const OWN_LAYOUT = /^(-[tpd]p|--(\w+[-_]parallel|nnodes|config|speculative|gpu[-_]memory|kv[-_]cache[-_]memory))/

/** Returns the service unchanged if the user has chosen its layout, or the model is no plain language model. */
export function withStages(service: Service, wanted: Wanted): Service {
  const gb = weightsGb(wanted)
  const shape = splittableShape(wanted)
  if (gb === undefined || shape === undefined || !isAutomatic(wanted)) return service
  const { layers, hidden, vocabulary, keyWidth, isTied, hasExperts, modelType } = shape
  // Embeddings and the KV cache have 16 bits, also in quantized models.
  const embedding = 2 * vocabulary * hidden
  const ends = embedding * (isTied ? 1 : 2)
  const cache = 2 * 2 * keyWidth * contextIn(wanted.words)
  const atEnds = ENDS_ONLY.includes(modelType)
  const mib = (bytes: number): number => Math.ceil(bytes / GPU_SHARE / MIB)
  return {
    ...service,
    flags: { loadTime: loadTimeFor(gb), ...service.flags },
    command: ['python', 'vllm_split.py', atEnds ? 'ends' : 'everywhere', ...service.command],
    split: {
      layers,
      layerMib: mib(Math.max(0, gb * 1e9 - ends) / layers + cache),
      memberMib: mib(GPU_BESIDE_GB * 1e9 + (atEnds ? 0 : ends)),
      firstMib: atEnds ? mib(embedding) : 0,
      lastMib: atEnds ? mib(embedding) : 0,
      data: MODEL_SET,
      firstHasData: false,
      // The stages' connections have no authentication.
      isolation: 'network',
      // The share of experts that a token reads is unknown.
      ...(!hasExperts && { token: { roundTrips: ROUND_TRIPS, readMib: Math.ceil((gb * 1e9) / MIB) } })
    }
  }
}

function isAutomatic({ flags, words }: Wanted): boolean {
  const { count, minMemoryGb } = gpus(flagLabel('gpus'), String(flags.gpus))
  const isSet = [flags.nodes, flags.workingDir, flags.image].some((flag) => flag !== undefined)
  return count === 1 && minMemoryGb === 0 && !isSet && !words.some((word) => OWN_LAYOUT.test(word))
}

function splittableShape(wanted: Wanted): ModelShape | undefined {
  const { model } = wanted
  const config = configOf(wanted)
  const isText = String(config['architectures']).endsWith('ForCausalLM') && !('text_config' in config)
  // vLLM gets Mistral's own format if there is one, whose tensors have other names.
  if (!isText || model === undefined || model.paths.some((path) => /^consolidated.*\.safetensors$/.test(path)))
    return undefined
  return safetensorsFiles(model).length > 0 ? shapeOf(model) : undefined
}

function contextIn(words: readonly string[]): number {
  const [, tokens, thousands] = /.*--max[-_]model[-_]len[= ]([\d.]+)(k?)/i.exec(words.join(' ')) ?? []
  return Number(tokens) * (thousands ? 1024 : 1) || CONTEXT
}
