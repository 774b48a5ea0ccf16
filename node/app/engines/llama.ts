/** llama.cpp, for models in GGUF files. */
import { join } from 'node:path'
import { flagLabel } from '../submit/job/needs.ts'
import { memoryMib } from '../submit/job/values.ts'
import {
  cacheMib,
  type Engine,
  isSharded,
  ENGINE_SCRIPTS_DIR,
  type Service,
  DEFAULT_JOB_MEMORY,
  type ServeRequest
} from './engine.ts'
import { LLAMA_GB, llamaContextGb, memoryFor, type MemoryProfile } from './memory.ts'

/**
 * The memory needs of llama.cpp. It runs in as little as half of them (`leastShare`) by rereading weights from disk,
 * which is slow but works.
 */
export const LLAMA_MEMORY_PROFILE: MemoryProfile = { usual: DEFAULT_JOB_MEMORY, engineGb: LLAMA_GB, leastShare: 0.5 }

export const LLAMA: Engine = {
  fits: (request) => hasGguf(request) && !isSharded(request),
  service: (request) => llamaService(request, 'llama.txt')
}

/** @param requirements the name of a requirements file in `ENGINE_SCRIPTS_DIR` */
export function llamaService(request: ServeRequest, requirements: string): Service {
  const { repository, flags, words } = request
  // With GPUs, the weights are in GPU memory.
  const memory =
    flags.gpus === undefined
      ? memoryFor(request, { ...LLAMA_MEMORY_PROFILE, contextGb: llamaContextGb })
      : (flags.memory ?? DEFAULT_JOB_MEMORY)
  // By default, llama.cpp's prompt cache grows to 8 GiB.
  const cacheFlag = `--cache_ram_mib=${cacheMib(memory)}`
  return {
    flags: {
      requirements: join(ENGINE_SCRIPTS_DIR, requirements),
      parallelRequests: parallelRequestsIn(words),
      ...flags,
      memory,
      workingDir: ENGINE_SCRIPTS_DIR
    },
    command: ['python', 'llama_server.py', repository, cacheFlag, ...words],
    variables:
      flags.gpus === undefined
        ? { MODEL_MEMORY_MIB: String(memoryMib(flagLabel('memory'), memory)) }
        : { MODEL_ON_GPUS: '1' }
  }
}

/** The number of requests that the server handles concurrently. */
function parallelRequestsIn(engineArgs: readonly string[]): string {
  return /--n_parallel[= ](\d+)/.exec(engineArgs.join(' '))?.[1] ?? '1'
}

/** Whether the model has GGUF files. Guesses from the address if the hub did not respond. */
export function hasGguf({ model, address }: ServeRequest): boolean {
  return model === undefined ? /gguf/i.test(address) : model.files.some(({ path }) => /\.gguf$/i.test(path))
}
