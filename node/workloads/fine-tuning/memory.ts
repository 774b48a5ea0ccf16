/** Estimates the memory that `program/` needs to train a model. The figures are calculated, not measured on GPUs. */
import { readFileSync } from 'node:fs'
import type { Split } from '../../../protocol/fit/split.ts'
import type { KnownModel } from '../../files/models/known-model.ts'
import { type ModelShape, shapeOf } from './model-shape.ts'

const MIB = 2 ** 20
/** The program's defaults. */
const MAX_TOKENS = 4096
const BATCH_SIZE = 8
const RANK = 16
/** CUDA's context and workspaces; on the host, Python with torch. */
const GPU_OVERHEAD_MIB = 1024
const HOST_OVERHEAD_MIB = 2048
/** NF4 also stores a scale for each block of 64 weights. */
const BYTES_PER_WEIGHT = { 32: 4, 16: 2, 4: 0.52 }
/** A weight of the adapter, its gradient and Adam's two moments. */
const BYTES_PER_TRAINED = 16
const BYTES_PER_LOGIT = 8

export type ModelFiles = Pick<KnownModel, 'files' | 'texts'>
export type BaseBits = 16 | 4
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

/** The tokens in flight. Most text has about four bytes per token, so this leaves room for the chat template. */
export function tokensAtOnce(longestExampleBytes: number, batchSize = BATCH_SIZE): number {
  return Math.min(MAX_TOKENS, batchSize * Math.ceil(longestExampleBytes / 2 + 64))
}

/** Undefined if the config does not give the model's shape, or the weights are already quantized. */
export function trainingMemory(model: ModelFiles, tokens: number): TrainingMemory | undefined {
  const shape = shapeOf(model)
  if (shape === undefined || shape.isQuantized) return undefined
  const { layers, hidden, intermediate, vocabulary, isTied } = shape
  const embedding = vocabulary * hidden
  const { linear, experts } = layerWeights(model, shape)
  const trained = RANK * (7 * hidden + 2 * (shape.queryWidth + shape.keyWidth) + 3 * intermediate) * BYTES_PER_TRAINED
  const layer = (bits: BaseBits | 32, wide: number): number =>
    linear * BYTES_PER_WEIGHT[bits] + experts * wide + trained
  // With gradient checkpointing, only one layer has all its activations. The others keep their input.
  const activations = tokens * (48 * hidden + 20 * intermediate)
  const input = tokens * hidden * 2
  const logits = tokens * vocabulary * BYTES_PER_LOGIT
  const ends = (wide: number): number => embedding * wide * (isTied ? 1 : 2) + logits
  const memberMib = GPU_OVERHEAD_MIB + mib(activations + 4 * hidden * intermediate)
  // Checkpoints and the last epochs' adapters are copied to RAM.
  const hostMib = HOST_OVERHEAD_MIB + mib(2 * embedding + 3 * layers * trained)
  return {
    unsplittable: whyUnsplittable(model, shape),
    gpuMib: byBits((bits) => memberMib + mib(layers * (layer(bits, 2) + input) + ends(2))),
    stages: byBits((bits) => ({
      layers,
      layerMib: mib(layer(bits, 2) + input),
      memberMib,
      firstMib: mib(2 * embedding),
      lastMib: mib(2 * embedding + logits)
    })),
    hostMib,
    // CPUs compute in 32 bits, without gradient checkpointing.
    cpuMib: byBits((bits) => hostMib + mib(layers * (layer(bits === 4 ? 4 : 32, 4) + activations) + ends(4)))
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
