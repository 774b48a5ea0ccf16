/** Converts usage to its ledger value, in milliseconds of the reference GPU, a V100. */
import { MARKETED_GPUS } from '../fit/gpu-models.ts'
import { isGpu } from '../fit/units.ts'
import { publishedLogSpeed } from '../market/gpu-speeds.ts'
import { exp } from '../math.ts'
import type { Requirements, UnitOffer } from '../messages/messages.ts'

/** The number of CPU cores worth one reference GPU, based on rental prices. */
const CORES_PER_GPU = 32
const MIG_SUFFIX = /mig$/
/** The assumed size of a MIG slice with unknown memory: NVIDIA's smallest. */
const SMALLEST_SLICE = 1 / 7
/** The assumed duration of a run that declares none. */
const UNSTATED_RUN_MS = 3_600_000

export function expectedRunMs({ durationMs }: Pick<Requirements, 'durationMs'>): number {
  return durationMs || UNSTATED_RUN_MS
}

/** A run's ledger value before its GPUs are known, assuming reference GPUs. */
export function expectedWorthMs(needs: Pick<Requirements, 'durationMs' | 'gpus' | 'cpus'>): number {
  return Math.ceil(expectedRunMs(needs) * (needs.gpus?.count ?? speedOfCores(needs.cpus)))
}

/** The units' mean speed relative to the reference GPU. */
export function speedOfUnits(units: readonly UnitOffer[], { gpus, cpus }: Pick<Requirements, 'gpus' | 'cpus'>): number {
  // A CPU job may be given a GPU unit if the machine has no other. Only the requested cores count.
  if (gpus === undefined) return speedOfCores(cpus)
  const gpuUnits = units.filter(isGpu)
  return gpuUnits.length === 0 ? 0 : gpuUnits.reduce((sum, unit) => sum + speedOfGpu(unit), 0) / gpuUnits.length
}

export function speedOfCores(cpus: number): number {
  return Math.max(1, cpus) / CORES_PER_GPU
}

/** A MIG slice counts in proportion to its memory. */
export function speedOfGpu({ model, memoryGb }: Pick<UnitOffer, 'model' | 'memoryGb'>): number {
  const wholeModel = model.replace(MIG_SUFFIX, '')
  const speed = exp(publishedLogSpeed(wholeModel))
  if (wholeModel === model) return speed
  if (memoryGb === 0) return speed * SMALLEST_SLICE
  const sizes = MARKETED_GPUS.filter((one) => one.model === wholeModel).map((one) => one.memoryGb)
  return speed * (memoryGb / Math.max(memoryGb, ...sizes))
}
