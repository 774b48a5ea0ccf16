/** vLLM on GPUs. */
import { join } from 'node:path'
import { peekText } from '../../core/disk/text-file.ts'
import { isAtLeast, isVersion } from '../../../protocol/fit/nvidia.ts'
import { flagLabel } from '../submit/job/needs.ts'
import { gpus } from '../submit/job/values.ts'
import { configOf, type Engine, isSpread, MODEL_FOLDER, PROGRAMS, type Wanted } from './engine.ts'
import { parserFlags } from './families.ts'
import { gpusFor } from './memory.ts'

/** vLLM tells its makers of each start. Whoever starts a model by its name did not ask for that. */
export const VLLM_VARIABLES = { VLLM_NO_USAGE_STATS: '1' }
/** The first version that surely knows all flags that are set by themselves. */
const OLDEST_KNOWN = '0.32'

export const VLLM: Engine = {
  fits: ({ flags }) => flags.gpus !== undefined,
  service: (wanted) => {
    const { words } = wanted
    const flags = { ...wanted.flags, gpus: gpusFor(wanted) }
    const { count } = gpus(flagLabel('gpus'), flags.gpus)
    return {
      flags: {
        requirements: join(PROGRAMS, hears(wanted) ? 'vllm-audio.txt' : 'vllm.txt'),
        workingDir: PROGRAMS,
        ...flags
      },
      command: [...vllmStart(wanted), 'vllm', ...vllmServe(wanted), '--tensor-parallel-size', String(count), ...words],
      variables: VLLM_VARIABLES
    }
  }
}

/** Whether a model takes sound, for which vLLM needs more packages. */
function hears(wanted: Wanted): boolean {
  const config = configOf(wanted)
  return config['model_type'] === 'whisper' || 'audio_config' in config
}

/** What comes before the command of vLLM: on several providers, each runs a part of it. */
export function vllmStart(wanted: Wanted): string[] {
  return isSpread(wanted) ? ['python', 'vllm_nodes.py'] : []
}

/** What vLLM is told on GPUs and on CPUs alike. */
export function vllmServe({ repository, flags, model }: Wanted): string[] {
  const server = ['--served-model-name', repository, '--host', '127.0.0.1', '--port', String(flags.port ?? 8000)]
  // Then answers say how much of a prompt was known already.
  const serve = ['serve', MODEL_FOLDER, ...server, '--enable-prompt-tokens-details']
  if (isOld(flags.requirements)) return serve
  // Otherwise vLLM ends where the longest context of the model does not fit into the memory.
  return [...serve, '--max-model-len', 'auto', ...(model === undefined ? [] : parserFlags(model))]
}

/** Whether a requirements file of the user's own pins a version that may not know newer flags. */
function isOld(file: string | undefined): boolean {
  if (file === undefined) return false
  const [, version = ''] = /^\s*vllm(?:-cpu)?\s*==\s*([\d.]+)/m.exec(peekText(file)) ?? []
  return isVersion(version) && !isAtLeast(version, OLDEST_KNOWN)
}
