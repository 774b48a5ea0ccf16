/** vLLM on GPUs. */
import { join } from 'node:path'
import { peekText } from '../../core/disk/text-file.ts'
import { isAtLeast, isVersion } from '../../../protocol/fit/nvidia.ts'
import { flagLabel } from '../submit/job/needs.ts'
import { gpus } from '../submit/job/values.ts'
import { configOf, type Engine, isSharded, MODEL_FOLDER, ENGINE_SCRIPTS_DIR, type ServeRequest } from './engine.ts'
import { parserFlags } from './families.ts'
import { gpusFor } from './memory.ts'
import { withStages } from './vllm-split.ts'

/** Disables vLLM's telemetry, which a user who only names a model has not opted into. */
export const VLLM_VARIABLES = { VLLM_NO_USAGE_STATS: '1' }
/** The oldest vLLM version known to support all flags that Swarm adds. */
const MIN_VLLM_VERSION = '0.32'

export const VLLM: Engine = {
  fits: ({ flags }) => flags.gpus !== undefined,
  service: (request) => {
    const { words } = request
    const flags = { ...request.flags, gpus: gpusFor(request) }
    const { count } = gpus(flagLabel('gpus'), flags.gpus)
    const service = {
      flags: {
        requirements: join(ENGINE_SCRIPTS_DIR, hasAudioInput(request) ? 'vllm-audio.txt' : 'vllm.txt'),
        workingDir: ENGINE_SCRIPTS_DIR,
        ...flags
      },
      command: [
        ...vllmLauncher(request),
        'vllm',
        ...vllmServeArgs(request),
        '--tensor-parallel-size',
        String(count),
        ...words
      ],
      variables: { ...VLLM_VARIABLES, ...quantizationVariable(request) }
    }
    return withStages(service, request)
  }
}

/** The node reads this variable, because some quantizations need a newer driver. */
function quantizationVariable(request: ServeRequest): Record<string, string> {
  const { quant_method: method } = (configOf(request)['quantization_config'] ?? {}) as Record<string, unknown>
  return typeof method === 'string' ? { MODEL_QUANTIZATION: method } : {}
}

/** Whether a model takes audio input, for which vLLM needs extra packages. */
function hasAudioInput(request: ServeRequest): boolean {
  const config = configOf(request)
  return config['model_type'] === 'whisper' || 'audio_config' in config
}

/** The launcher that precedes the vLLM command if the model is sharded across providers. */
export function vllmLauncher(request: ServeRequest): string[] {
  return isSharded(request) ? ['python', 'vllm_nodes.py'] : []
}

/** The `vllm serve` arguments common to GPUs and CPUs. */
export function vllmServeArgs({ repository, flags, model }: ServeRequest): string[] {
  const server = ['--served-model-name', repository, '--host', '127.0.0.1', '--port', String(flags.port ?? 8000)]
  // The last flag makes responses report the number of cached prompt tokens.
  const serve = ['serve', MODEL_FOLDER, ...server, '--enable-prompt-tokens-details']
  if (pinsOldVllm(flags.requirements)) return serve
  // Without `auto`, vLLM exits if the model's maximum context does not fit in memory.
  return [...serve, '--max-model-len', 'auto', ...(model === undefined ? [] : parserFlags(model))]
}

/** Whether the user's requirements files pin a vLLM version that may lack newer flags. */
function pinsOldVllm(files: string | string[] = []): boolean {
  const text = [files]
    .flat()
    .map((file) => peekText(file))
    .join('\n')
  const [, version = ''] = /^\s*vllm(?:-cpu)?\s*==\s*([\d.]+)/m.exec(text) ?? []
  return isVersion(version) && !isAtLeast(version, MIN_VLLM_VERSION)
}
