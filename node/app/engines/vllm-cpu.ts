/** vLLM on CPUs, for models that are not in GGUF format. */
import { join } from 'node:path'
import { cacheMib, type Engine, isSpread, PROGRAMS } from './engine.ts'
import { memoryFor, VLLM_GB } from './memory.ts'
import { VLLM_VARIABLES, vllmServe, vllmStart } from './vllm.ts'

/** The default memory. vLLM's processes use 2 GB even without a model. */
const USUAL_MEMORY = '8GB'

export const VLLM_CPU: Engine = {
  fits: ({ flags }) => flags.gpus === undefined,
  service: (wanted) => {
    const { flags, words } = wanted
    const memory = memoryFor(wanted, { usual: USUAL_MEMORY, engineGb: VLLM_GB })
    const cpu = ['--kv-cache-memory-bytes', `${cacheMib(memory)}M`, '--enforce-eager']
    if (isSpread(wanted)) cpu.push('--worker-cls', 'vllm_cpu_part.Worker')
    return {
      flags: { requirements: join(PROGRAMS, 'vllm-cpu.txt'), ...flags, memory, workingDir: PROGRAMS },
      command: [...vllmStart(wanted), 'python', 'vllm_cpu.py', ...vllmServe(wanted), ...cpu, ...words],
      variables: VLLM_VARIABLES
    }
  }
}
