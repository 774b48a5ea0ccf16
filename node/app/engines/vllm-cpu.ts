/** vLLM on CPUs, for models that are not in GGUF format. */
import { join } from 'node:path'
import { cacheMib, type Engine, isSharded, ENGINE_SCRIPTS_DIR } from './engine.ts'
import { memoryFor, VLLM_GB } from './memory.ts'
import { VLLM_VARIABLES, vllmServeArgs, vllmLauncher } from './vllm.ts'

/** The default memory. vLLM's processes use 2 GB even without a model. */
const DEFAULT_MEMORY = '8GB'

export const VLLM_CPU: Engine = {
  fits: ({ flags }) => flags.gpus === undefined,
  service: (request) => {
    const { flags, words } = request
    const memory = memoryFor(request, { usual: DEFAULT_MEMORY, engineGb: VLLM_GB })
    const cpuArgs = ['--kv-cache-memory-bytes', `${cacheMib(memory)}M`, '--enforce-eager']
    if (isSharded(request)) cpuArgs.push('--worker-cls', 'vllm_cpu_part.Worker')
    return {
      flags: {
        requirements: join(ENGINE_SCRIPTS_DIR, 'vllm-cpu.txt'),
        ...flags,
        memory,
        workingDir: ENGINE_SCRIPTS_DIR
      },
      command: [...vllmLauncher(request), 'python', 'vllm_cpu.py', ...vllmServeArgs(request), ...cpuArgs, ...words],
      variables: VLLM_VARIABLES
    }
  }
}
