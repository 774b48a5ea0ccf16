/** Whether the units of a provider fit one node of a job, and which of them the node would lease. */
import { isAmdClass } from './gpu-models.ts'
import { type Mismatch, mismatch } from './mismatch.ts'
import { computeRange, hasKernelsFor, meetsMinVersion, UNSTATED } from './nvidia.ts'
import { type GpuRequest, RefusalCode, type Requirements, type UnitOffer } from '../messages/messages.ts'
import { needsSplit } from './features.ts'

/** The requirements that depend on single units. Region, price, term and versions depend on the provider as a whole. */
export type UnitNeeds = Pick<Requirements, 'gpus' | 'cpus' | 'memoryMib' | 'acceptClaimed' | 'features'>

/** Whether a unit is a GPU. A machine's CPU-only resources form the unit `cpu:0`. */
export function isGpu(unit: UnitOffer): boolean {
  return !unit.unit.startsWith('cpu:')
}

/** Whether a unit is a MIG slice. A process can use only one slice, and no other GPU with it. */
function isSlice(unit: UnitOffer): boolean {
  return /mig$/i.test(unit.model)
}

/** Formats the requested memory: `40GB`, `24GB..`, `40GB..80GB` or `any`. 0 means no limit. */
export function memoryRange({ minMemoryGb: min, maxMemoryGb: max }: GpuRequest): string {
  if (min === 0 && max === 0) return 'any'
  if (max === 0) return `${min}GB..`
  return min === max ? `${min}GB` : `${min}GB..${max}GB`
}

/**
 * Why `units` cannot run one node of the job, or undefined if they can. The checks run in a fixed order: model, claimed
 * (declared, not detected) GPUs, GPU memory, compute capability, count, CPU cores, memory. Pass all of a provider's
 * units to find a permanent mismatch, or its free units to find out whether it is busy.
 */
export function unitMismatch(needs: UnitNeeds, units: UnitOffer[]): Mismatch | undefined {
  const { gpus } = needs
  if (gpus === undefined) return cpuOrMemoryMismatch(needs, unitsForCpuJob(units, units), 1)
  const modelMatches = filtered(units, (unit) => isGpu(unit) && fitsModel(gpus, unit))
  if (modelMatches.length === 0) {
    const anyModelText = units.some(isGpu) ? 'any NVIDIA GPU' : 'any GPU'
    return mismatch(RefusalCode.gpuModel, 'gpus', gpus.models.join(',') || anyModelText, modelsText(units))
  }
  const accepted = filtered(modelMatches, (unit) => needs.acceptClaimed || !unit.claimed)
  if (accepted.length === 0)
    return mismatch(RefusalCode.claimed, 'gpus', 'GPUs that are not claimed', 'claimed GPUs only')
  const largeEnough = filtered(accepted, (unit) => fitsMemory(gpus, unit))
  if (largeEnough.length === 0)
    return mismatch(RefusalCode.gpuMemory, 'gpus', memoryRange(gpus), memorySizesText(accepted))
  const fitting = filtered(largeEnough, (unit) => fitsCompute(gpus, unit))
  if (fitting.length === 0) return computeMismatch(gpus, largeEnough)
  if (fitting.length < gpus.count) return mismatch(RefusalCode.gpuCount, 'gpus', gpus.count, fitting.length)
  const combinable = filtered(fitting, (unit) => gpus.count === 1 || !isSlice(unit))
  if (combinable.length < gpus.count)
    return mismatch(RefusalCode.gpuCount, 'gpus', gpus.count, 'MIG slices, one for each job')
  return cpuOrMemoryMismatch(needs, combinable, gpus.count)
}

/**
 * The units of `free` that one node of the job would lease, or undefined if they do not fit. A GPU job gets `count`
 * units, those with the least memory first, and never a MIG slice together with anything else. A job without GPUs gets
 * one unit. Ties are broken by unit ID, so the result is deterministic.
 * @param all all of the provider's units. If one of them is CPU-only, a job without GPUs never takes a GPU unit, even
 * if the CPU unit is busy
 */
export function selectUnits(needs: UnitNeeds, free: UnitOffer[], all = free): UnitOffer[] | undefined {
  const { gpus } = needs
  const count = gpus?.count ?? 1
  const fitting = gpus === undefined ? unitsForCpuJob(free, all) : filtered(free, (unit) => fitsGpu(needs, gpus, unit))
  if (count < 1 || fitting.length < count) return undefined
  for (const order of needsSplit(needs) ? SPLIT_SORT_ORDERS : SORT_ORDERS) {
    const units = fitting.length === 1 ? fitting : [...fitting].sort(order).slice(0, count)
    if (total(units, 'cpus') >= needs.cpus && total(units, 'memoryMib') >= needs.memoryMib) return units
  }
  return undefined
}

/**
 * The units that a CPU job may use. Small machines offer only GPU units, so it gets one of those.
 */
function unitsForCpuJob(free: UnitOffer[], all: readonly UnitOffer[]): UnitOffer[] {
  return all.every(isGpu) ? free : filtered(free, (unit) => !isGpu(unit))
}

/** The units that pass the test. Returns the same array if all do, since this is called for every offer. */
function filtered(units: UnitOffer[], test: (unit: UnitOffer) => boolean): UnitOffer[] {
  return units.every(test) ? units : units.filter(test)
}

/**
 * Orders in which units are tried: the best fit first; if it has too few CPU cores or too little memory, the units that
 * have most of these.
 */
const SORT_ORDERS: Array<(a: UnitOffer, b: UnitOffer) => number> = [
  (a, b) => sizeRank(a) - sizeRank(b) || byId(a, b),
  (a, b) => b.cpus - a.cpus || b.memoryMib - a.memoryMib || byId(a, b),
  (a, b) => b.memoryMib - a.memoryMib || b.cpus - a.cpus || byId(a, b)
]

/** A model that is split across several members needs fewer of them if each offers its largest GPU. */
const SPLIT_SORT_ORDERS: typeof SORT_ORDERS = [(a, b) => sizeRank(b) - sizeRank(a) || byId(a, b), ...SORT_ORDERS]

function sizeRank(unit: UnitOffer): number {
  return isGpu(unit) ? 1 + unit.memoryGb : 0
}

function byId(a: UnitOffer, b: UnitOffer): number {
  if (a.unit === b.unit) return 0
  return a.unit < b.unit ? -1 : 1
}

export function fitsGpu(needs: UnitNeeds, gpus: GpuRequest, unit: UnitOffer): boolean {
  return (
    isGpu(unit) &&
    fitsModel(gpus, unit) &&
    fitsMemory(gpus, unit) &&
    (gpus.count === 1 || !isSlice(unit)) &&
    fitsCompute(gpus, unit) &&
    (needs.acceptClaimed || !unit.claimed)
  )
}

function fitsCompute(gpus: GpuRequest, { compute = '' }: UnitOffer): boolean {
  return meetsMinVersion(compute, gpus.minCompute) && hasKernelsFor(compute, gpus)
}

function fitsModel(gpus: GpuRequest, unit: UnitOffer): boolean {
  const model = unit.model.toLowerCase()
  // Most programs need CUDA, so an AMD GPU is used only if the job names its model.
  return gpus.models.length === 0 ? !isAmdClass(model) : gpus.models.includes(model)
}

function fitsMemory(gpus: GpuRequest, unit: UnitOffer): boolean {
  return unit.memoryGb >= gpus.minMemoryGb && (gpus.maxMemoryGb === 0 || unit.memoryGb <= gpus.maxMemoryGb)
}

function cpuOrMemoryMismatch(needs: UnitNeeds, fitting: UnitOffer[], count: number): Mismatch | undefined {
  if (selectUnits(needs, fitting) !== undefined) return undefined
  const cpus = maxTotal(fitting, 'cpus', count)
  if (cpus < needs.cpus) return mismatch(RefusalCode.cpus, 'cpus', needs.cpus, cpus)
  const have = maxTotal(fitting, 'memoryMib', count)
  return mismatch(RefusalCode.memory, 'memoryMib', `${needs.memoryMib}MiB`, `${have}MiB`)
}

function computeMismatch(gpus: GpuRequest, units: UnitOffer[]): Mismatch {
  const capabilities = units.flatMap(({ compute = '' }) => (compute === '' ? [] : [compute]))
  const have = [...new Set(capabilities)].join(',') || UNSTATED
  return mismatch(RefusalCode.gpuCompute, 'compute', computeRange(gpus), have)
}

function maxTotal(units: UnitOffer[], field: 'cpus' | 'memoryMib', count: number): number {
  return total([...units].sort((a, b) => b[field] - a[field]).slice(0, count), field)
}

function total(units: UnitOffer[], field: 'cpus' | 'memoryMib'): number {
  return units.reduce((sum, unit) => sum + unit[field], 0)
}

function modelsText(units: UnitOffer[]): string {
  return [...new Set(units.filter(isGpu).map((unit) => unit.model))].join(',') || 'no GPU'
}

function memorySizesText(units: UnitOffer[]): string {
  return [...new Set(units.map((unit) => `${unit.memoryGb}GB`))].join(',')
}
