/**
 * Estimates the memory that the training program in `program/` needs for a model, both on one GPU and with a split,
 * which divides the model's layers among several GPUs as pipeline stages. The sizes are calculated, not measured on
 * GPUs.
 */
import { readFileSync } from 'node:fs'
import type { Split } from '../../../protocol/fit/split.ts'
import type { KnownModel } from '../../files/models/known-model.ts'
import { type ModelShape, shapeOf } from './model-shape.ts'

const MIB = 2 ** 20
/** The program's defaults. */
const MAX_TOKENS = 4096
const BATCH_SIZE = 8
const MICRO_BATCH_ROWS = 4
const SPLIT_MICRO_BATCH_TOKENS = 512
const LORA_RANK = 16
/** Fixed overheads: CUDA's context and workspaces on the GPU, and Python with torch on the host. */
const GPU_OVERHEAD_MIB = 1024
const HOST_OVERHEAD_MIB = 2048
/** NF4 also stores a scale for each block of 64 weights. */
const BYTES_PER_WEIGHT = { 32: 4, 16: 2, 4: 0.52 }
/** Bytes per trainable parameter: the adapter weight, its gradient and Adam's two moments. */
const BYTES_PER_TRAINABLE_WEIGHT = 16
const BYTES_PER_LOGIT = 8
/** The architectures in which PEFT adapts every expert. */
const TYPES_WITH_TRAINED_EXPERTS = ['deepseek_v3', 'glm4_moe', 'mixtral', 'olmoe', 'qwen3_moe']

export type ModelFiles = Pick<KnownModel, 'files' | 'texts'>
export type BaseBits = 16 | 4
type Variables = Readonly<Record<string, string>>
type Stages = Pick<Split, 'layers' | 'layerMib' | 'memberMib' | 'firstMib' | 'lastMib'>

export interface TrainingMemory {
  /** Why the model cannot be split. Undefined if it can. */
  unsplittable: string | undefined
  /** The memory needed on a single GPU, keyed by the base model's precision. */
  gpuMib: Record<BaseBits, number>
  stages: Record<BaseBits, Stages>
  /** The RAM needed when training on a GPU. `cpuMib` is the RAM needed without one. */
  hostMib: number
  cpuMib: Record<BaseBits, number>
}

/** The tokens per micro-batch without and with a split, and the total that a pipeline stage has in flight. */
function tokensOf(longestBytes: number, env: Variables): { unsplit: number; split: number; inFlight: number } {
  const limit = Number(env['MAX_TOKENS'])
  const batchSize = Number(env['BATCH_SIZE']) || BATCH_SIZE
  // Most text has about four bytes per token, so this leaves a margin for denser text and the chat template.
  const tokensForRows = (count: number): number =>
    limit || Math.min(MAX_TOKENS, count * Math.ceil(longestBytes / 3 + 64))
  const unsplit = tokensForRows(Math.min(batchSize, MICRO_BATCH_ROWS))
  return {
    unsplit,
    split: Math.max(tokensForRows(1), Math.min(unsplit, SPLIT_MICRO_BATCH_TOKENS)),
    inFlight: tokensForRows(batchSize)
  }
}

/**
 * Returns undefined if the config does not give the model's shape, or the weights are already quantized.
 * @param longestBytes the size of the longest example
 * @param env the program's environment variables
 */
export function trainingMemory(model: ModelFiles, longestBytes: number, env: Variables): TrainingMemory | undefined {
  const shape = shapeOf(model)
  if (shape === undefined || shape.isQuantized) return undefined
  const { layers, hidden, intermediate, vocabulary, isTied } = shape
  const embedding = vocabulary * hidden
  const { linear, experts } = layerWeights(model, shape)
  const rank = Number(env['LORA_RANK']) || LORA_RANK
  const adapterBytes = rank * adapterWeights(shape) * BYTES_PER_TRAINABLE_WEIGHT
  const layerBytes = (bits: BaseBits | 32, unquantizedBytes: number): number =>
    linear * BYTES_PER_WEIGHT[bits] + experts * unquantizedBytes + adapterBytes
  // Bytes per token. With gradient checkpointing, only one layer keeps all its activations, and the others keep their
  // input.
  const activations = 48 * hidden + 20 * intermediate
  const layerInputBytes = 2 * hidden
  const logits = vocabulary * BYTES_PER_LOGIT
  const { unsplit, split, inFlight } = tokensOf(longestBytes, env)
  const embeddingAndHeadBytes = (unquantizedBytes: number): number =>
    embedding * unquantizedBytes * (isTied ? 1 : 2) + unsplit * logits
  const memberMib = (tokens: number): number => GPU_OVERHEAD_MIB + mib(tokens * activations + 4 * hidden * intermediate)
  // Checkpoints and the last epochs' adapters are copied to RAM.
  const hostMib = HOST_OVERHEAD_MIB + mib(2 * embedding + 3 * layers * adapterBytes)
  return {
    unsplittable: whyUnsplittable(model, shape),
    gpuMib: byBits(
      (bits) =>
        memberMib(unsplit) + mib(layers * (layerBytes(bits, 2) + unsplit * layerInputBytes) + embeddingAndHeadBytes(2))
    ),
    stages: byBits((bits) => ({
      layers,
      layerMib: mib(layerBytes(bits, 2) + inFlight * layerInputBytes),
      memberMib: memberMib(split),
      firstMib: mib(2 * embedding),
      lastMib: mib(2 * embedding + split * logits)
    })),
    hostMib,
    // CPUs compute in 32 bits, without gradient checkpointing.
    cpuMib: byBits(
      (bits) =>
        hostMib + mib(layers * (layerBytes(bits === 4 ? 4 : 32, 4) + unsplit * activations) + embeddingAndHeadBytes(4))
    )
  }
}

/** The `model_type`s whose split training is tested. */
export function splittableTypes(): string[] {
  return JSON.parse(readFileSync(new URL('program/architectures.json', import.meta.url), 'utf8')) as string[]
}

function whyUnsplittable({ files }: ModelFiles, { modelType }: ModelShape): string | undefined {
  if (!splittableTypes().includes(modelType)) return `split training is untested for the architecture ${modelType}`
  return files.some(({ path }) => /^model\.safetensors(\.index\.json)?$/.test(path))
    ? undefined
    : 'its weights are not safetensors'
}

/** The marketed size of a GPU with this much usable memory. Drivers report up to 7% less than the marketed size. */
export function gpuGb(neededMib: number): number {
  return Math.ceil(neededMib / 1024 / 0.93)
}

/** The number of LoRA weights per layer and per unit of rank. */
function adapterWeights(shape: ModelShape): number {
  const { hidden, intermediate, queryWidth, keyWidth, experts, expertIntermediate } = shape
  const expertWeights = TYPES_WITH_TRAINED_EXPERTS.includes(shape.modelType)
    ? experts * (3 * hidden + 5 * expertIntermediate)
    : 0
  return 7 * hidden + 2 * (queryWidth + keyWidth) + 3 * intermediate + expertWeights
}

/**
 * The number of weights in a layer. Experts are counted separately, because they are not quantized. File sizes reveal
 * weights that the config does not describe.
 */
function layerWeights({ files }: ModelFiles, shape: ModelShape): { linear: number; experts: number } {
  const { layers, hidden, intermediate, vocabulary, isTied } = shape
  const bytes = files.reduce(
    (sum, { path, sizeBytes = 0 }) => sum + (/^[^/]+\.(safetensors|bin)$/.test(path) ? sizeBytes : 0),
    0
  )
  const attention = 2 * hidden * (shape.queryWidth + shape.keyWidth)
  const storedWeights = (bytes / shape.bytesPerWeight - vocabulary * hidden * (isTied ? 1 : 2)) / layers
  const totalWeights = Math.max(storedWeights, attention + 3 * hidden * intermediate)
  return shape.hasExperts
    ? { linear: attention, experts: totalWeights - attention }
    : { linear: totalWeights, experts: 0 }
}

function byBits<T>(compute: (bits: BaseBits) => T): Record<BaseBits, T> {
  return { 16: compute(16), 4: compute(4) }
}

function mib(bytes: number): number {
  return Math.ceil(bytes / MIB)
}
