/** Text-to-image generation with diffusers models. */
import { dirname } from 'node:path/posix'
import type { Engine, Wanted } from './engine.ts'
import { gpusFor } from './memory.ts'
import { hasFile, modelServer, withFiles } from './model-server.ts'

const WEIGHTS = /^[^/]+\/.*\.safetensors$/
const HALF = /\.fp16(-\d+-of-\d+)?\.safetensors$/

export const PICTURES: Engine = {
  fits: (wanted) => hasFile(wanted, 'model_index.json'),
  service: (wanted) => {
    const chosen = withoutCopies(wanted)
    const { flags } = chosen
    // CPUs compute in float32, which doubles the size of half-precision weights.
    const server = { program: 'pictures', besideGb: 3, times: 2 }
    return flags.gpus === undefined
      ? modelServer(chosen, { ...server, requirements: 'pictures-cpu.txt' })
      : modelServer(
          { ...chosen, flags: { ...flags, gpus: gpusFor(chosen) } },
          { ...server, requirements: 'pictures.txt' }
        )
  }
}

/** Skips duplicate weights: most repositories also have a single-file checkpoint, and many an fp16 variant. */
function withoutCopies(wanted: Wanted): Wanted {
  const weights = (wanted.model?.paths ?? []).filter((path) => WEIGHTS.test(path))
  if (weights.length === 0) return wanted
  const halves = new Set(weights.filter((path) => HALF.test(path)).map(dirname))
  const kind = weights.every((path) => halves.has(dirname(path))) ? '*/*.fp16*.safetensors' : '*/*.safetensors'
  return withFiles(wanted, `*.json,*.txt,*.model,${kind}`)
}
