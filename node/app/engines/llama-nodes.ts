/** `llama-server`, for GGUF models on GPUs, on several providers, or with the user's own build of llama.cpp. */
import { join } from 'node:path'
import { formatGpuRequest } from '../../../protocol/fit/gpu-grammar.ts'
import { ANY_SANDBOX, withGuarantee } from '../../../protocol/fit/isolation.ts'
import { UsageError } from '../command/errors.ts'
import { flagLabel } from '../submit/job/needs.ts'
import { gpus, readInteger } from '../submit/job/values.ts'
import {
  cacheMib,
  type Engine,
  isSharded,
  loadTimeFor,
  ENGINE_SCRIPTS_DIR,
  type Service,
  type ServeRequest
} from './engine.ts'
import { hasGguf, LLAMA_MEMORY_PROFILE } from './llama.ts'
import { flagValue, llamaMemory } from './llama-split.ts'
import { llamaContextGb, memoryFor, weightsGb } from './memory.ts'

/** llama.cpp splits a model across at most this many devices. */
const MAX_DEVICES = 16
/** The default number of concurrent requests in `llama-server`. They share network round trips. */
const DEFAULT_SLOTS = 4
/** Host RAM is still needed for the input embeddings, and for staging tensors that are copied to the GPU. */
const HOST_MEMORY_WITH_GPU = '4GB'
/** Flags with which the user controls which tensors go on the GPUs. */
const PLACEMENT_FLAGS = /^(-(ot|ts|n?cmoe)|--((n-)?cpu-moe|override-tensor|tensor-split))$/

export const LLAMA_NODES: Engine = {
  fits: (request) => {
    const { flags } = request
    // On a single provider, `--requirements` selects a GPU build of xllamacpp, which another engine handles.
    const isOnGpus = flags.gpus !== undefined && flags.requirements === undefined
    return hasGguf(request) && (isSharded(request) || isOnGpus || hasCustomBuild(request))
  },
  service: (request) => {
    const { repository, flags, words } = request
    const flagWithEquals = words.find((word) => /^--[\w-]+=/.test(word))
    if (flagWithEquals !== undefined)
      throw new UsageError(
        `${flagWithEquals} is not a flag of llama-server`,
        'use its flags, with a space before the value: --ctx-size 16384'
      )
    const gpuCount = flags.gpus === undefined ? 1 : gpus(flagLabel('gpus'), String(flags.gpus)).count
    readInteger(flagLabel('nodes'), flags.nodes ?? '1', 1, Math.floor(MAX_DEVICES / gpuCount))
    const serviceBase = flags.gpus === undefined ? cpuService(request) : gpuService(request)
    const defaultRequirements = flags.gpus === undefined ? 'llama-nodes.txt' : 'llama-gpu.txt'
    const requirements =
      flags.requirements ??
      join(ENGINE_SCRIPTS_DIR, hasCustomBuild(request) ? 'llama-archive.txt' : defaultRequirements)
    return {
      ...serviceBase,
      flags: { ...serviceBase.flags, requirements, workingDir: ENGINE_SCRIPTS_DIR },
      command: ['python', 'llama_nodes.py', repository, ...words],
      trustsMembers: isSharded(request)
    }
  }
}

function hasCustomBuild({ flags }: ServeRequest): boolean {
  return flags.data?.some((set) => /^llama-cpp(=|$)/.test(set)) === true
}

function cpuService(request: ServeRequest): Omit<Service, 'command'> {
  const memoryProfile = isSharded(request)
    ? LLAMA_MEMORY_PROFILE
    : { ...LLAMA_MEMORY_PROFILE, contextGb: llamaContextGb }
  return { flags: { ...request.flags, memory: memoryFor(request, memoryProfile) } }
}

function gpuService(request: ServeRequest): Omit<Service, 'command'> {
  const { model, flags, words } = request
  const gpuRequest = gpus(flagLabel('gpus'), String(flags.gpus))
  const gb = weightsGb(request) ?? 0
  const { unsplitMib = 0, split } = (model?.gguf && llamaMemory(model.gguf, words)) ?? {}
  const devices = gpuRequest.count * Number(flags.nodes ?? 1)
  // Divide by 1,000, since a GPU has slightly less than 1,024 MiB free per advertised GB.
  const neededGb = Math.ceil((unsplitMib / devices + (devices > 1 ? (split?.memberMib ?? 0) : 0)) / 1000)
  // `all`, -1 and the customary 99 leave no layers in RAM.
  const gpuLayers = Number(flagValue(words, '-ngl', '--gpu-layers', '--n-gpu-layers'))
  const hasManualPlacement =
    (gpuLayers >= 0 && gpuLayers <= (split?.layers ?? 0)) || words.some((word) => PLACEMENT_FLAGS.test(word))
  const isAutomatic = !hasManualPlacement && gpuRequest.minMemoryGb === 0 && gpuRequest.maxMemoryGb === 0
  if (isAutomatic && split === undefined)
    throw new UsageError(
      `cannot read from the hub how much GPU memory ${request.repository} needs`,
      "check the model's name and your access to it, or specify a size: --gpus 24GB.."
    )
  const offloadedGb = isAutomatic
    ? 0
    : hasManualPlacement
      ? gb
      : Math.max(0, neededGb - gpuRequest.minMemoryGb) * gpuRequest.count
  if (isSharded(request) && !hasManualPlacement && offloadedGb > 0)
    throw new UsageError(
      `${request.repository} needs ${neededGb} GB on each GPU, which --gpus ${flags.gpus} does not ensure`,
      'add more --nodes, or remove --nodes to offload the rest to RAM'
    )
  const memory = memoryFor(request, { ...LLAMA_MEMORY_PROFILE, usual: HOST_MEMORY_WITH_GPU, gb: offloadedGb })
  const slots = Number(flagValue(words, '--parallel', '-np'))
  // The parts of a split model communicate over llama.cpp's RPC, which has no authentication. Require a network
  // namespace, or a provider's other jobs may reach its port.
  const isolated = withGuarantee({ isolation: flags.isolation ?? ANY_SANDBOX }, 'network')
  return {
    flags: {
      parallelRequests: String(slots > 0 ? slots : DEFAULT_SLOTS),
      loadTime: loadTimeFor(gb),
      ...flags,
      ...(isSharded(request) && isolated),
      gpus: formatGpuRequest(isAutomatic ? { ...gpuRequest, minMemoryGb: neededGb } : gpuRequest),
      memory
    },
    variables: { MODEL_GPUS: String(gpuRequest.count), MODEL_CACHE_MIB: String(cacheMib(memory)) },
    ...(split &&
      isAutomatic &&
      gpuRequest.count === 1 &&
      flags.nodes === undefined && { split: { ...split, isolation: 'network' } })
  }
}
