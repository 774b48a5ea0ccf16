/** `llama-server`, for GGUF models on GPUs, on several providers, or with the user's own build of llama.cpp. */
import { join } from 'node:path'
import { formatGpuRequest } from '../../../protocol/fit/gpu-grammar.ts'
import { ANY_SANDBOX, withGuarantee } from '../../../protocol/fit/isolation.ts'
import { UsageError } from '../command/errors.ts'
import { flagLabel } from '../submit/job/needs.ts'
import { gpus, whole } from '../submit/job/values.ts'
import { cacheMib, type Engine, isSpread, loadTimeFor, PROGRAMS, type Service, type Wanted } from './engine.ts'
import { hasGguf, LLAMA_TAKES } from './llama.ts'
import { flagValue, llamaMemory } from './llama-split.ts'
import { llamaContextGb, memoryFor, weightsGb } from './memory.ts'

/** llama.cpp splits a model across at most this many devices. */
const MAX_DEVICES = 16
/** The default of `llama-server`. Concurrent requests share their round trips. */
const SLOTS = 4
/** The input embeddings, and a tensor on its way to the GPU, take RAM. */
const MEMORY_BESIDE_GPU = '4GB'
/** Flags with which the user decides what goes to the GPUs. */
const PLACES_LAYERS = /^(-(ot|ts|n?cmoe)|--((n-)?cpu-moe|override-tensor|tensor-split))$/

export const LLAMA_NODES: Engine = {
  fits: (wanted) => {
    const { flags } = wanted
    // On one provider, `--requirements` names a GPU build of xllamacpp.
    const isOnGpus = flags.gpus !== undefined && flags.requirements === undefined
    return hasGguf(wanted) && (isSpread(wanted) || isOnGpus || hasOwnBuild(wanted))
  },
  service: (wanted) => {
    const { repository, flags, words } = wanted
    const setting = words.find((word) => /^--[\w-]+=/.test(word))
    if (setting !== undefined)
      throw new UsageError(
        `${setting} is not a flag of llama-server`,
        'use its flags, with a space before the value: --ctx-size 16384'
      )
    const count = flags.gpus === undefined ? 1 : gpus(flagLabel('gpus'), String(flags.gpus)).count
    whole(flagLabel('nodes'), flags.nodes ?? '1', 1, Math.floor(MAX_DEVICES / count))
    const made = flags.gpus === undefined ? onCpus(wanted) : onGpus(wanted)
    const usual = flags.gpus === undefined ? 'llama-nodes.txt' : 'llama-gpu.txt'
    const requirements = flags.requirements ?? join(PROGRAMS, hasOwnBuild(wanted) ? 'llama-archive.txt' : usual)
    return {
      ...made,
      flags: { ...made.flags, requirements, workingDir: PROGRAMS },
      command: ['python', 'llama_nodes.py', repository, ...words],
      trustsMembers: isSpread(wanted)
    }
  }
}

function hasOwnBuild({ flags }: Wanted): boolean {
  return flags.data?.some((set) => /^llama-cpp(=|$)/.test(set)) === true
}

function onCpus(wanted: Wanted): Omit<Service, 'command'> {
  const taken = isSpread(wanted) ? LLAMA_TAKES : { ...LLAMA_TAKES, contextGb: llamaContextGb }
  return { flags: { ...wanted.flags, memory: memoryFor(wanted, taken) } }
}

function onGpus(wanted: Wanted): Omit<Service, 'command'> {
  const { model, flags, words } = wanted
  const asked = gpus(flagLabel('gpus'), String(flags.gpus))
  const gb = weightsGb(wanted) ?? 0
  const { unsplitMib = 0, split } = (model?.gguf && llamaMemory(model.gguf, words)) ?? {}
  const devices = asked.count * Number(flags.nodes ?? 1)
  // A GPU has a little less than 1,024 MiB free for each marketed GB.
  const neededGb = Math.ceil((unsplitMib / devices + (devices > 1 ? (split?.memberMib ?? 0) : 0)) / 1000)
  // `all`, -1 and the customary 99 leave no layers in RAM.
  const gpuLayers = Number(flagValue(words, '-ngl', '--gpu-layers', '--n-gpu-layers'))
  const isPlaced =
    (gpuLayers >= 0 && gpuLayers <= (split?.layers ?? 0)) || words.some((word) => PLACES_LAYERS.test(word))
  const isAutomatic = !isPlaced && asked.minMemoryGb === 0 && asked.maxMemoryGb === 0
  if (isAutomatic && split === undefined)
    throw new UsageError(
      `cannot read from the hub how much GPU memory ${wanted.repository} needs`,
      "check the model's name and your access to it, or specify a size: --gpus 24GB.."
    )
  const offloadedGb = isAutomatic ? 0 : isPlaced ? gb : Math.max(0, neededGb - asked.minMemoryGb) * asked.count
  if (isSpread(wanted) && !isPlaced && offloadedGb > 0)
    throw new UsageError(
      `${wanted.repository} needs ${neededGb} GB on each GPU, which --gpus ${flags.gpus} does not ensure`,
      'add more --nodes, or remove --nodes to offload the rest to RAM'
    )
  const memory = memoryFor(wanted, { ...LLAMA_TAKES, usual: MEMORY_BESIDE_GPU, gb: offloadedGb })
  const slots = Number(flagValue(words, '--parallel', '-np'))
  // RPC has no authentication. Without a network namespace, a provider's other jobs may reach its port.
  const isolated = withGuarantee({ isolation: flags.isolation ?? ANY_SANDBOX }, 'network')
  return {
    flags: {
      parallelRequests: String(slots > 0 ? slots : SLOTS),
      loadTime: loadTimeFor(gb),
      ...flags,
      ...(isSpread(wanted) && isolated),
      gpus: formatGpuRequest(isAutomatic ? { ...asked, minMemoryGb: neededGb } : asked),
      memory
    },
    variables: { MODEL_GPUS: String(asked.count), MODEL_CACHE_MIB: String(cacheMib(memory)) },
    ...(split &&
      isAutomatic &&
      asked.count === 1 &&
      flags.nodes === undefined && { split: { ...split, isolation: 'network' } })
  }
}
