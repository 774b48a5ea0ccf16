/**
 * llama.cpp on CPUs, for small safetensors models of common architectures. It starts in seconds where vLLM takes a
 * minute, and needs a quarter of the memory. Each provider first converts the model to GGUF with
 * `engine/gguf_from_safetensors.py`, which must support the same architectures.
 */
import { modelConfigIn } from '../../files/models/known-model.ts'
import { configOf, type Engine, isSharded, type ServeRequest } from './engine.ts'
import { llamaService } from './llama.ts'
import { weightsGb } from './memory.ts'
import { hasFile } from './model-server.ts'

/** Larger models take too long to convert, and the copy takes too much of the provider's disk. */
const MAX_GB = 8
/** llama.cpp's flags. Any other flag after `--` selects vLLM, and so does a template's path instead of its text. */
const LLAMA_FLAG = /^--((n_\w+|cache_\w+|use_jinja)=|chat_template=.*\{)/s
/** The supported RoPE types, as named in config.json. */
const ROPE_TYPES: readonly unknown[] = [undefined, 'default', 'llama3']
/** The architectures and tokenizer classes that the converter supports. */
const SUPPORTED_MODELS: ReadonlyArray<{ model: string; tokenizer: RegExp; vocabSize?: number }> = [
  { model: 'GPT2LMHeadModel', tokenizer: /^$|^GPT2Tokenizer/ },
  { model: 'LlamaForCausalLM', tokenizer: /^GPT2Tokenizer/ },
  // Llama 3 has a generic tokenizer class, so it is identified by its unique vocabulary size.
  { model: 'LlamaForCausalLM', tokenizer: /^PreTrainedTokenizerFast$/, vocabSize: 128_256 },
  { model: 'Qwen2ForCausalLM', tokenizer: /^Qwen2Tokenizer/ },
  { model: 'Qwen3ForCausalLM', tokenizer: /^Qwen2Tokenizer/ }
]

export const LLAMA_SAFETENSORS: Engine = {
  fits: (request) => {
    const { flags, words } = request
    const isForVllm = flags.requirements !== undefined || words.some((word) => !LLAMA_FLAG.test(word))
    return flags.gpus === undefined && !isSharded(request) && !isForVllm && isConvertible(request)
  },
  service: (request) => llamaService(request, 'llama-safetensors.txt')
}

function isConvertible(request: ServeRequest): boolean {
  const { model } = request
  const gb = weightsGb(request)
  if (model === undefined || gb === undefined || gb > MAX_GB || !hasFile(request, 'tokenizer.json')) return false
  if (!model.files.some(({ path }) => path.endsWith('.safetensors'))) return false
  const config = configOf(request)
  const rope = Object(config['rope_parameters'] ?? config['rope_scaling']) as Record<string, unknown>
  if (!ROPE_TYPES.includes(rope['rope_type'] ?? rope['type'])) return false
  if (config['quantization_config'] !== undefined || config['use_sliding_window'] === true) return false
  const { tokenizer_class: tokenizerClass } = modelConfigIn(model, 'tokenizer_config.json')
  return SUPPORTED_MODELS.some(
    (kind) =>
      kind.model === String(config['architectures']) &&
      kind.tokenizer.test(typeof tokenizerClass === 'string' ? tokenizerClass : '') &&
      (kind.vocabSize === undefined || kind.vocabSize === config['vocab_size'])
  )
}
