/** llama.cpp, for models in GGUF files. */
import { join } from 'node:path'
import { flagLabel } from '../submit/job/needs.ts'
import { memoryMib } from '../submit/job/values.ts'
import { cacheMib, type Engine, isSpread, PROGRAMS, type Service, USUAL_MEMORY, type Wanted } from './engine.ts'
import { LLAMA_GB, llamaContextGb, memoryFor, type Taken } from './memory.ts'

/** llama.cpp rereads weights from disk if they do not fit in memory, which is slow but works. */
export const LLAMA_TAKES: Taken = { usual: USUAL_MEMORY, engineGb: LLAMA_GB, leastShare: 0.5 }

export const LLAMA: Engine = {
  fits: (wanted) => hasGguf(wanted) && !isSpread(wanted),
  service: (wanted) => llamaService(wanted, 'llama.txt')
}

/** @param requirements the name of a requirements file in `PROGRAMS` */
export function llamaService(wanted: Wanted, requirements: string): Service {
  const { repository, flags, words } = wanted
  // With GPUs, the weights are in GPU memory.
  const memory =
    flags.gpus === undefined
      ? memoryFor(wanted, { ...LLAMA_TAKES, contextGb: llamaContextGb })
      : (flags.memory ?? USUAL_MEMORY)
  // By default, llama.cpp's prompt cache grows to 8 GiB.
  const cache = `--cache_ram_mib=${cacheMib(memory)}`
  return {
    flags: {
      requirements: join(PROGRAMS, requirements),
      parallelRequests: parallelIn(words),
      ...flags,
      memory,
      workingDir: PROGRAMS
    },
    command: ['python', 'llama_server.py', repository, cache, ...words],
    variables:
      flags.gpus === undefined
        ? { MODEL_MEMORY_MIB: String(memoryMib(flagLabel('memory'), memory)) }
        : { MODEL_ON_GPUS: '1' }
  }
}

/** The number of requests that the server handles concurrently. */
function parallelIn(words: readonly string[]): string {
  return /--n_parallel[= ](\d+)/.exec(words.join(' '))?.[1] ?? '1'
}

/** Guesses from the address if the hub did not respond. */
export function hasGguf({ model, address }: Wanted): boolean {
  return model === undefined ? /gguf/i.test(address) : model.files.some(({ path }) => /\.gguf$/i.test(path))
}
