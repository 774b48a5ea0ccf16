/**
 * Whether a provider's NVIDIA driver is new enough for a job. The capabilities of its GPUs are checked in `units.ts`.
 */
import { ownValue } from '../own-value.ts'
import { type GpuRequest, RefusalCode, type Requirements, type UnitOffer, type Versions } from '../messages/messages.ts'
import { isDataCenterClass } from './gpu-models.ts'
import type { Mismatch } from './mismatch.ts'

/** Shown if a provider does not report its driver. */
export const UNSTATED = 'does not say'

/** A version such as `13.0` or `580.65.06`. */
const VERSION = /^\d{1,9}(\.\d{1,9}){0,3}$/

/** Whether the string is a valid driver version, CUDA version or compute capability. */
export function isVersion(text: string): boolean {
  return VERSION.test(text)
}

/**
 * Whether `have` is at least `minimum`, comparing each component numerically: 580.65.06 is above 580.9, and 12.10 above
 * 12.9.
 */
export function isAtLeast(have: string, minimum: string): boolean {
  const [actualParts, minimumParts] = [have, minimum].map((text) => text.split('.').map(Number)) as [number[], number[]]
  for (const [at, needed] of minimumParts.entries()) {
    const part = actualParts[at] ?? 0
    if (part !== needed) return part > needed
  }
  return true
}

export type DriverVersions = Pick<Versions, 'driver' | 'cuda'>

/** Why the driver does not fit, or undefined. An unreported driver fits only with `driverIfKnown`. */
export function driverMismatch(
  gpus: GpuRequest | undefined,
  versions: DriverVersions,
  units: ReadonlyArray<Pick<UnitOffer, 'unit' | 'model' | 'compute'>>
): Mismatch | undefined {
  if (gpus === undefined) return undefined
  const { minDriver = '', minCuda = '', driverIfKnown = false } = gpus
  const { driver = '', cuda = '' } = versions
  if (!(driver === '' && driverIfKnown) && !meetsMinVersion(driver, minDriver))
    return { code: RefusalCode.driver, field: 'driver', asked: minDriver, have: driver || UNSTATED }
  if (gpus.ptx !== undefined) {
    const usable = units.filter(({ unit, compute }) => !unit.startsWith('cpu:') && loadsPtx(gpus, compute, driver))
    if (usable.length < gpus.count)
      return { code: RefusalCode.driver, field: 'driver', asked: gpus.ptx.driver, have: driver }
  }
  const isDataCenter = (): boolean =>
    units.every(({ unit, model }) => unit.startsWith('cpu:') || isDataCenterClass(model))
  if (!meetsMinVersion(cuda, minCuda) && !(hasCompatFor(driver, gpus) && isDataCenter()))
    return { code: RefusalCode.driver, field: 'cuda', asked: minCuda, have: cuda || UNSTATED }
  return undefined
}

/** Whether the driver can compile the PTX that this GPU needs, if any. Unknown versions are accepted. */
export function loadsPtx({ ptx }: Pick<GpuRequest, 'ptx'>, compute: string | undefined, driver: string): boolean {
  if (ptx === undefined || driver === '') return true
  return !meetsMinVersion(compute, ptx.compute) || meetsMinVersion(driver, ptx.driver)
}

/**
 * Drops driver requirements at a pool that has not run a provider yet. It cannot know its driver, and would otherwise
 * never start one.
 */
export function needsAtPool(needs: Requirements, { driver = '' }: DriverVersions): Requirements {
  if (needs.gpus === undefined || driver !== '') return needs
  return { ...needs, gpus: { ...needs.gpus, minDriver: '', minCuda: '', minCompute: '' } }
}

/** Whether the job's image has forward compatibility libraries for the branch of this driver. */
export function hasCompatFor(driver: string, { compatDrivers = '' }: Partial<GpuRequest>): boolean {
  return driver !== '' && compatDrivers.split(',').some((branch) => driver.startsWith(`${branch}.`))
}

/** Whether `have` meets the minimum version. An empty or 0 minimum accepts anything, even an unknown version. */
export function meetsMinVersion(have: string | undefined, minimum: string | undefined): boolean {
  return !minimum || minimum === '0' || (have !== undefined && isVersion(have) && isAtLeast(have, minimum))
}

/** Whether the job's packages have kernels for this compute capability. An unknown capability is accepted. */
export function hasKernelsFor(compute: string, { codeFrom = '', codeBelow = '' }: Partial<GpuRequest>): boolean {
  return (
    compute === '' || (meetsMinVersion(compute, codeFrom) && (codeBelow === '' || !meetsMinVersion(compute, codeBelow)))
  )
}

/** Formats the compute capabilities that a job accepts: `7.5`, `below 10.0`, or `7.0 and below 10.0`. */
export function computeRange({ minCompute = '', codeFrom = '', codeBelow = '' }: Partial<GpuRequest>): string {
  const minimum = [minCompute, codeFrom].filter((text) => text !== '').toSorted((a, b) => (isAtLeast(a, b) ? -1 : 1))[0]
  return [minimum, codeBelow === '' ? undefined : `below ${codeBelow}`]
    .filter((part) => part !== undefined)
    .join(' and ')
}

/** Display names of the fields that are phrased as `needs driver 580, has 572`. */
export const FIELD_LABELS: Readonly<Record<string, string>> = Object.freeze({
  driver: 'driver',
  cuda: 'a driver for CUDA',
  compute: 'compute capability'
})

/** Why something does not fit, in a few words: `gpus: asked 40GB, have 24GB`, or `needs driver 580, has 572`. */
export function mismatchText({ field, asked, have }: Omit<Mismatch, 'code'>): string {
  const name = ownValue(FIELD_LABELS, field)
  if (name === undefined) return `${field}: ${asked === '' ? '' : `asked ${asked}, `}have ${have}`
  return `needs ${name} ${asked}, ${have === UNSTATED ? 'which it does not state' : `has ${have}`}`
}
