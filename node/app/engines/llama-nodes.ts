/** llama.cpp on several providers, each of which computes a part of the model's layers. */
import { join } from 'node:path'
import { flagLabel } from '../submit/job/needs.ts'
import { whole } from '../submit/job/values.ts'
import { type Engine, isSpread, PROGRAMS, refuseGpus } from './engine.ts'
import { hasGguf, LLAMA_TAKES } from './llama.ts'
import { memoryFor } from './memory.ts'

/** llama.cpp splits a model across at most this many devices. */
const MAX_NODES = 16

export const LLAMA_NODES: Engine = {
  fits: (wanted) => hasGguf(wanted) && isSpread(wanted),
  service: (wanted) => {
    const { repository, flags, words } = wanted
    whole(flagLabel('nodes'), flags.nodes ?? '', 1, MAX_NODES)
    refuseGpus(
      wanted,
      'GGUF files',
      'remove --gpus, or use the safetensors version of the model, which vLLM can run on the GPUs of several providers'
    )
    const memory = memoryFor(wanted, LLAMA_TAKES)
    return {
      flags: { requirements: join(PROGRAMS, 'llama-nodes.txt'), ...flags, memory, workingDir: PROGRAMS },
      command: ['python', 'llama_nodes.py', repository, ...words]
    }
  }
}
