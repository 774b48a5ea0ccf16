/** Estimates the memory that `program/` needs to train a model. The sizes are calculated, not measured on GPUs. */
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
const RANK = 16
/** CUDA's context and workspaces; on the host, Python with torch. */
const GPU_OVERHEAD_MIB = 1024
const HOST_OVERHEAD_MIB = 2048
/** NF4 also stores a scale for each block of 64 weights. */
const BYTES_PER_WEIGHT = { 32: 4, 16: 2, 4: 0.52 }
/** A weight of the adapter, its gradient and Adam's two moments. */
const BYTES_PER_TRAINED = 16
const BYTES_PER_LOGIT = 8
/** The architectures in which PEFT adapts every expert. */
const WITH_TRAINED_EXPERTS = ['deepseek_v3', 'glm4_moe', 'mixtral', 'olmoe', 'qwen3_moe']

export type ModelFiles = Pick<KnownModel, 'files' | 'texts'>
export type BaseBits = 16 | 4
type Variables = Readonly<Record<string, string>>
type Stages = Pick<Split, 'layers' | 'layerMib' | 'memberMib' | 'firstMib' | 'lastMib'>

export interface TrainingMemory {
  /** Why the model cannot be split. Undefined if it can. */
  unsplittable: string | undefined
  /** On one GPU. */
  gpuMib: Record<BaseBits, number>
  stages: Record<BaseBits, Stages>
  /** RAM beside a GPU, and RAM without one. */
  hostMib: number
  cpuMib: Record<BaseBits, number>
}

/** The tokens of a micro-batch without and with a split, and of all that a stage has in flight. */
function tokensOf(longestBytes: number, env: Variables): { unsplit: number; split: number; inFlight: number } {
  const limit = Number(env['MAX_TOKENS'])
  const batchSize = Number(env['BATCH_SIZE']) || BATCH_SIZE
  // Most text has about four bytes per token, so this leaves room for denser text and the chat template.
  const rows = (count: number): number => limit || Math.min(MAX_TOKENS, count * Math.ceil(longestBytes / 3 + 64))
  const unsplit = rows(Math.min(batchSize, MICRO_BATCH_ROWS))
  return { unsplit, split: Math.max(rows(1), Math.min(unsplit, SPLIT_MICRO_BATCH_TOKENS)), inFlight: rows(batchSize) }
}

/**
 * Undefined if the config does not give the model's shape, or the weights are already quantized.
 * @param longestBytes the size of the longest example
 * @param env the program's variables
 */
export function trainingMemory(model: ModelFiles, longestBytes: number, env: Variables): TrainingMemory | undefined {
  const shape = shapeOf(model)
  if (shape === undefined || shape.isQuantized) return undefined
  const { layers, hidden, intermediate, vocabulary, isTied } = shape
  const embedding = vocabulary * hidden
  const { linear, experts } = layerWeights(model, shape)
  const rank = Number(env['LORA_RANK']) || RANK
  const trained = rank * adapterWeights(shape) * BYTES_PER_TRAINED
  const layer = (bits: BaseBits | 32, wide: number): number =>
    linear * BYTES_PER_WEIGHT[bits] + experts * wide + trained
  // Bytes per token. With gradient checkpointing, one layer has all its activations, and the others their input.
  const activations = 48 * hidden + 20 * intermediate
  const input = 2 * hidden
  const logits = vocabulary * BYTES_PER_LOGIT
  const { unsplit, split, inFlight } = tokensOf(longestBytes, env)
  const ends = (wide: number): number => embedding * wide * (isTied ? 1 : 2) + unsplit * logits
  const memberMib = (tokens: number): number => GPU_OVERHEAD_MIB + mib(tokens * activations + 4 * hidden * intermediate)
  // Checkpoints and the last epochs' adapters are copied to RAM.
  const hostMib = HOST_OVERHEAD_MIB + mib(2 * embedding + 3 * layers * trained)
  return {
    unsplittable: whyUnsplittable(model, shape),
    gpuMib: byBits((bits) => memberMib(unsplit) + mib(layers * (layer(bits, 2) + unsplit * input) + ends(2))),
    stages: byBits((bits) => ({
      layers,
      layerMib: mib(layer(bits, 2) + inFlight * input),
      memberMib: memberMib(split),
      firstMib: mib(2 * embedding),
      lastMib: mib(2 * embedding + split * logits)
    })),
    hostMib,
    // CPUs compute in 32 bits, without gradient checkpointing.
    cpuMib: byBits((bits) => hostMib + mib(layers * (layer(bits === 4 ? 4 : 32, 4) + unsplit * activations) + ends(4)))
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

/** The marketed size of a GPU with this much memory. Drivers report up to 7% less. */
export function gpuGb(neededMib: number): number {
  return Math.ceil(neededMib / 1024 / 0.93)
}

/** In one layer, for each unit of the rank. */
function adapterWeights(shape: ModelShape): number {
  const { hidden, intermediate, queryWidth, keyWidth, experts, expertIntermediate } = shape
  const ofExperts = WITH_TRAINED_EXPERTS.includes(shape.modelType) ? experts * (3 * hidden + 5 * expertIntermediate) : 0
  return 7 * hidden + 2 * (queryWidth + keyWidth) + 3 * intermediate + ofExperts
}

/** The number of weights in a layer. Experts are not quantized. The files also show what the config does not. */
function layerWeights({ files }: ModelFiles, shape: ModelShape): { linear: number; experts: number } {
  const { layers, hidden, intermediate, vocabulary, isTied } = shape
  const bytes = files.reduce(
    (sum, { path, sizeBytes = 0 }) => sum + (/^[^/]+\.(safetensors|bin)$/.test(path) ? sizeBytes : 0),
    0
  )
  const attention = 2 * hidden * (shape.queryWidth + shape.keyWidth)
  const stored = (bytes / shape.bytesPerWeight - vocabulary * hidden * (isTied ? 1 : 2)) / layers
  const all = Math.max(stored, attention + 3 * hidden * intermediate)
  return shape.hasExperts ? { linear: attention, experts: all - attention } : { linear: all, experts: 0 }
}

function byBits<T>(of: (bits: BaseBits) => T): Record<BaseBits, T> {
  return { 16: of(16), 4: of(4) }
}

function mib(bytes: number): number {
  return Math.ceil(bytes / MIB)
}
