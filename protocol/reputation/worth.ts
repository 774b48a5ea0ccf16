/** What the use of units is worth, in milliseconds of the reference GPU: a V100. */
import { MARKETED_GPUS } from '../fit/gpu-models.ts'
import { isGpu } from '../fit/units.ts'
import { publishedLogSpeed } from '../market/gpu-speeds.ts'
import { exp } from '../math.ts'
import type { Requirements, UnitOffer } from '../messages/messages.ts'

/** So many cores are worth as much as the reference GPU, which is about what both cost to rent. */
const CORES_PER_GPU = 32
const SLICE = /mig$/
/** The part of a GPU that a slice is, if its memory is not known: the smallest that NVIDIA makes. */
const SMALLEST_SLICE = 1 / 7
/** How long a run is taken to last that does not say it. */
const UNSTATED_RUN_MS = 3_600_000

/** How long a run lasts, or is taken to last. */
export function expectedRunMs({ durationMs }: Pick<Requirements, 'durationMs'>): number {
  return durationMs || UNSTATED_RUN_MS
}

/** What a run is worth if it gets reference GPUs, before anybody knows which ones it gets. */
export function expectedWorthMs(needs: Pick<Requirements, 'durationMs' | 'gpus' | 'cpus'>): number {
  return Math.ceil(expectedRunMs(needs) * (needs.gpus?.count ?? speedOfCores(needs.cpus)))
}

/** How much an hour on one of these units counts, compared with an hour of the reference GPU. */
export function speedOfUnits(units: readonly UnitOffer[], { gpus, cpus }: Pick<Requirements, 'gpus' | 'cpus'>): number {
  // A job without GPUs may get a machine's only unit, which has one. It asked for cores, and only these count.
  if (gpus === undefined) return speedOfCores(cpus)
  const gpuUnits = units.filter(isGpu)
  return gpuUnits.length === 0 ? 0 : gpuUnits.reduce((sum, unit) => sum + speedOfGpu(unit), 0) / gpuUnits.length
}

export function speedOfCores(cpus: number): number {
  return Math.max(1, cpus) / CORES_PER_GPU
}

/** A slice of a GPU counts as the part of the memory that it has. */
export function speedOfGpu({ model, memoryGb }: Pick<UnitOffer, 'model' | 'memoryGb'>): number {
  const wholeModel = model.replace(SLICE, '')
  const speed = exp(publishedLogSpeed(wholeModel))
  if (wholeModel === model) return speed
  if (memoryGb === 0) return speed * SMALLEST_SLICE
  const sizes = MARKETED_GPUS.filter((one) => one.model === wholeModel).map((one) => one.memoryGb)
  return speed * (memoryGb / Math.max(memoryGb, ...sizes))
}
