/** Chooses the inference engine for a model, based on the model's files and the user's flags. */
import type { Engine, ServeRequest } from './engine.ts'
import { LLAMA } from './llama.ts'
import { LLAMA_NODES } from './llama-nodes.ts'
import { LLAMA_SAFETENSORS } from './llama-safetensors.ts'
import { IMAGE_GENERATION } from './pictures.ts'
import { SPEECH, TRANSCRIPTION } from './sound.ts'
import { EMBEDDINGS, RERANKING } from './texts.ts'
import { VLLM } from './vllm.ts'
import { VLLM_CPU } from './vllm-cpu.ts'

/** The first match wins, so specialised engines come first. */
const ENGINES: readonly [...Engine[], Engine] = [
  LLAMA_NODES,
  LLAMA,
  IMAGE_GENERATION,
  SPEECH,
  TRANSCRIPTION,
  RERANKING,
  EMBEDDINGS,
  VLLM,
  LLAMA_SAFETENSORS,
  VLLM_CPU
]

export function chooseEngine(request: ServeRequest): Engine {
  return ENGINES.find(({ fits }) => fits(request)) ?? VLLM_CPU
}
