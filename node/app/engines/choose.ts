/** Chooses the engine of a model by the model's own files and the user's flags. */
import type { Engine, Wanted } from './engine.ts'
import { LLAMA } from './llama.ts'
import { LLAMA_NODES } from './llama-nodes.ts'
import { LLAMA_SAFETENSORS } from './llama-safetensors.ts'
import { PICTURES } from './pictures.ts'
import { SPEECH, TRANSCRIPTION } from './sound.ts'
import { EMBEDDINGS, RERANKING } from './texts.ts'
import { VLLM } from './vllm.ts'
import { VLLM_CPU } from './vllm-cpu.ts'

/** The first match wins, so specialised engines come first. */
const ENGINES: readonly [...Engine[], Engine] = [
  LLAMA_NODES,
  LLAMA,
  PICTURES,
  SPEECH,
  TRANSCRIPTION,
  RERANKING,
  EMBEDDINGS,
  VLLM,
  LLAMA_SAFETENSORS,
  VLLM_CPU
]

export function chooseEngine(wanted: Wanted): Engine {
  return ENGINES.find(({ fits }) => fits(wanted)) ?? VLLM_CPU
}
