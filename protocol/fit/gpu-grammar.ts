/**
 * The syntax of GPU requests: `[NAME[,NAME…]][:MEMORY][:COUNT]`, with at least one part. Examples: `A100`, `A100,H100`,
 * `A100:40GB`, `24GB..`, `A100:40GB..80GB:2`, `2`. Memory is the marketed size of each GPU in GB: `24GB` is exact,
 * `24GB..` means at least and `..48GB` at most. The count is for each node, by default 1.
 */
import { SwarmError } from '../errors.ts'
import type { GpuRequest, UnitId } from '../messages/messages.ts'
import { gpuClass, marketedGb, marketedSizes, reportedMib } from './gpu-models.ts'

export { gpuClass, marketedGb }

/** The maximum number of GPUs per node, as in a DGX-2. A low limit also catches a forgotten GB, as in `A100:40`. */
export const MAX_GPUS_PER_NODE = 16
export const MAX_CLAIMED_GPUS = 64
/** Caps the models in one request, because an offer must fit into 1 KiB. */
export const MAX_GPU_NAMES = 16
const MAX_MEMORY_GB = 4096

/** Caps the length of a request, because parsing a name takes quadratic time. */
const MAX_CHARS = 1000

const GRAMMAR =
  "NAME[,NAME]:MEMORY:COUNT with any part left out, like A100, 'A100,H100', A100:40GB, 24GB.., A100:40GB..80GB:2"

/** Thrown for text that is not a GPU request or claim. The message names the field, the value and what is accepted. */
export class GpuGrammarError extends SwarmError {
  /** The wrong part: `gpus`, `gpus.model`, `gpus.memory` or `gpus.count`. */
  readonly field: string
  readonly value: string
  readonly accepted: string

  constructor(field: string, value: string, accepted: string) {
    super('GpuGrammarError', 'ERR_GPU_GRAMMAR', `${field}: '${value}' is not accepted; use ${accepted}`)
    this.field = field
    this.value = value
    this.accepted = accepted
  }
}

/**
 * A GPU that the provider's owner declares ("claims") in `SWARM_CLAIM_GPUS`, instead of it being detected. `unit` is
 * `claimed:n`, numbered from 0 across all claims.
 */
export interface ClaimedGpu {
  unit: UnitId
  model: string
  vramMib: number
  memoryGb: number
}

interface MemoryRange {
  min: number
  max: number
}

/** Parses `40GB` to 40 and throws for anything else. */
function parseSize(text: string): number {
  const digits = /^(\d{1,4})gb$/i.exec(text)?.[1]
  const gb = Number(digits)
  if (digits === undefined || gb < 1 || gb > MAX_MEMORY_GB) {
    throw new GpuGrammarError(
      'gpus.memory',
      text,
      `whole GB from 1GB to ${MAX_MEMORY_GB}GB (10^9 bytes, the marketed size), like 40GB, 24GB.. or 40GB..80GB`
    )
  }
  return gb
}

/** Parses `40GB`, `24GB..`, `..48GB` or `40GB..80GB`. An open end is 0. */
function parseMemory(text: string): MemoryRange {
  const [low, high, extra] = text.split('..')
  if (low === undefined || extra !== undefined || text === '..')
    throw new GpuGrammarError('gpus.memory', text, '40GB, 24GB.., ..48GB or 40GB..80GB')
  if (high === undefined) return { min: parseSize(low), max: parseSize(low) }
  const range = { min: low === '' ? 0 : parseSize(low), max: high === '' ? 0 : parseSize(high) }
  if (range.max !== 0 && range.max < range.min)
    throw new GpuGrammarError('gpus.memory', text, `the smaller size first: ${high}..${low}`)
  return range
}

/** Parses a whole number from 1 to `max`. */
function parseCount(text: string, max: number): number {
  const count = Number(text)
  if (!/^\d+$/.test(text) || count < 1 || count > max) {
    const hint = /^\d{4}$/.test(text)
      ? ` (include the product line: RTX${text})`
      : /^\d{2,3}$/.test(text)
        ? ` (memory is written ${text}GB)`
        : ''
    throw new GpuGrammarError('gpus.count', text, `a whole number from 1 to ${max}${hint}`)
  }
  return count
}

/**
 * Converts a model name as the user typed it to its GPU class. A size inside the name is rejected, because it would
 * otherwise be ignored.
 */
function parseName(text: string): string {
  const size = /(\d+)\s*gi?b/i.exec(text)
  if (size !== null)
    throw new GpuGrammarError(
      'gpus.model',
      text,
      `the memory after a colon: ${text.slice(0, size.index).replace(/[\s_-]+$/, '') || 'A100'}:${size[1]}GB`
    )
  const name = gpuClass(text)
  if (!/^[\w .-]+$/.test(text) || !/^(?=.*[a-z])[a-z0-9]{2,32}$/.test(name)) {
    throw new GpuGrammarError('gpus.model', text, 'a model name of letters and digits, like A100, H100, RTX4090')
  }
  return name
}

const isMemory = (text: string): boolean => text.includes('..') || /^[\d.]+\s*[kmgt]i?b?$/i.test(text)
const isNumber = (text: string): boolean => /^-?[\d.]+$/.test(text)

/** Splits the text into its three parts, which must come in this order. */
function splitParts(text: string): { names: string; memory: string; count: string } {
  if (text.length > MAX_CHARS) throw new GpuGrammarError('gpus', `${text.slice(0, 40)}…`, GRAMMAR)
  const parts = text.split(':').map((part) => part.trim())
  if (parts.some((part) => part === '') || parts.length > 3) throw new GpuGrammarError('gpus', text, GRAMMAR)
  const first = parts[0] as string
  const names = isMemory(first) || isNumber(first) ? '' : (parts.shift() as string)
  const memory = parts[0] !== undefined && isMemory(parts[0]) ? (parts.shift() as string) : ''
  const count = parts.shift() ?? ''
  if (parts.length > 0) throw new GpuGrammarError('gpus', text, GRAMMAR)
  return { names, memory, count }
}

/** Whether a user asks for no GPU. Unlike a missing value, this overrides a file or an earlier job. */
export function isNoGpu(input: string | number | undefined): boolean {
  return /^\s*(0|none)\s*$/i.test(String(input))
}

/** Parses a GPU request. An open end of the memory range is 0. Throws GpuGrammarError. */
export function parseGpuRequest(text: string): GpuRequest {
  if (text.trim() === '') throw new GpuGrammarError('gpus', text, GRAMMAR)
  const { names, memory, count } = splitParts(text.trim())
  const models = names === '' ? [] : [...new Set(names.split(',').map((name) => parseName(name.trim())))]
  if (models.length > MAX_GPU_NAMES) throw new GpuGrammarError('gpus.model', names, `at most ${MAX_GPU_NAMES} names`)
  const range = memory === '' ? { min: 0, max: 0 } : parseMemory(memory)
  return {
    models,
    minMemoryGb: range.min,
    maxMemoryGb: range.max,
    count: count === '' ? 1 : parseCount(count, MAX_GPUS_PER_NODE)
  }
}

/** The shortest text of a request, with names in upper case. Parsing it gives the same request. */
export function formatGpuRequest(request: GpuRequest): string {
  const { models, minMemoryGb: min, maxMemoryGb: max, count } = request
  const boundText = (gb: number): string => (gb === 0 ? '' : `${gb}GB`)
  const memory = min === 0 && max === 0 ? '' : min === max ? `${min}GB` : `${boundText(min)}..${boundText(max)}`
  const parts = [models.join(',').toUpperCase(), memory].filter((part) => part !== '')
  if (count !== 1 || parts.length === 0) parts.push(String(count))
  return parts.join(':')
}

/** Parses one claim such as `A100:80GB:2`. The memory is optional if the model is sold with one size only. */
function parseClaim(text: string): { model: string; memoryGb: number; count: number } {
  const { names, memory, count } = splitParts(text)
  const accepted = 'MODEL:MEMORY:COUNT, like A100:80GB:2, separated by commas'
  if (names === '') throw new GpuGrammarError('gpus', text, accepted)
  const model = parseName(names)
  const sizes = marketedSizes(model)
  if (memory === '' && sizes.length !== 1) {
    throw new GpuGrammarError(
      'gpus.memory',
      text,
      sizes.length === 0 ? accepted : sizes.map((gb) => `${names}:${gb}GB`).join(' or ')
    )
  }
  const memoryGb = memory === '' ? (sizes[0] as number) : parseSize(memory)
  return { model, memoryGb, count: count === '' ? 1 : parseCount(count, MAX_CLAIMED_GPUS) }
}

/**
 * Parses `SWARM_CLAIM_GPUS` into one entry for each declared GPU. `vramMib` is what a driver would report. Throws
 * GpuGrammarError.
 */
export function parseClaimedGpus(text: string): ClaimedGpu[] {
  if (text.trim() === '' || isNoGpu(text)) return []
  const claims = text.split(',').map((claim) => parseClaim(claim.trim()))
  const gpus = claims.flatMap(({ model, memoryGb, count }) =>
    Array.from({ length: count }, () => ({ model, memoryGb, vramMib: reportedMib(model, memoryGb) }))
  )
  if (gpus.length > MAX_CLAIMED_GPUS)
    throw new GpuGrammarError('gpus.count', String(gpus.length), `at most ${MAX_CLAIMED_GPUS} claimed GPUs in all`)
  return gpus.map((gpu, index) => ({ unit: `claimed:${index}`, ...gpu }))
}
