/** Text-to-image generation with diffusers models. */
import { dirname } from 'node:path/posix'
import type { Engine, ServeRequest } from './engine.ts'
import { gpusFor } from './memory.ts'
import { hasFile, modelServer, withFiles } from './model-server.ts'

const WEIGHTS = /^[^/]+\/.*\.safetensors$/
const FP16_WEIGHTS = /\.fp16(-\d+-of-\d+)?\.safetensors$/

export const IMAGE_GENERATION: Engine = {
  fits: (request) => hasFile(request, 'model_index.json'),
  service: (request) => {
    const deduplicated = withoutDuplicateWeights(request)
    const { flags } = deduplicated
    // The server needs 3 GB (`besideGb`) plus twice the size of the weights (`times`): CPUs compute in float32, which
    // doubles the size of half-precision weights.
    const server = { program: 'pictures', besideGb: 3, times: 2 }
    return flags.gpus === undefined
      ? modelServer(deduplicated, { ...server, requirements: 'pictures-cpu.txt' })
      : modelServer(
          { ...deduplicated, flags: { ...flags, gpus: gpusFor(deduplicated) } },
          { ...server, requirements: 'pictures.txt' }
        )
  }
}

/** Skips duplicate weights: most repositories also have a single-file checkpoint, and many an fp16 variant. */
function withoutDuplicateWeights(request: ServeRequest): ServeRequest {
  const weights = (request.model?.paths ?? []).filter((path) => WEIGHTS.test(path))
  if (weights.length === 0) return request
  const fp16Dirs = new Set(weights.filter((path) => FP16_WEIGHTS.test(path)).map(dirname))
  const weightsPattern = weights.every((path) => fp16Dirs.has(dirname(path)))
    ? '*/*.fp16*.safetensors'
    : '*/*.safetensors'
  return withFiles(request, `*.json,*.txt,*.model,${weightsPattern}`)
}
