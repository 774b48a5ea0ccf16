/** vLLM on CPUs, for models that are no GGUF files. */
import { join } from 'node:path'
import { cacheMib, type Engine, isSpread, PROGRAMS } from './engine.ts'
import { memoryFor, VLLM_GB } from './memory.ts'
import { VLLM_VARIABLES, vllmServe, vllmStart } from './vllm.ts'

/** What it gets if nothing is asked for. Its processes take 2 GB without a model. */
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
