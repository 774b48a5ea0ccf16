/** How the memory of a lease is divided between the parts of its sandbox. */
import { neighboursOf } from '../../../protocol/fit/slots.ts'
import type { UnitOffer } from '../../../protocol/messages/messages.ts'
import type { Limits } from '../../machine/privileged/verbs.ts'

const MIB = 1024 * 1024

/**
 * The memory of Ray's own processes on a head without a dashboard. Measured at 316 MiB (proportional set size) with Ray
 * 2.58.
 */
const RAY_OVERHEAD_MIB = 320

/** Ray's additional memory per core. At 128 cores, Ray's own server used 469 MiB instead of 40. */
const RAY_OVERHEAD_MIB_PER_CORE = 3.5

/** The share of a lease's memory that may be shared memory. Ray's own default for its object store is 30 %. */
const SHM_SHARE = 0.3

/** The smallest object store that was tested with Ray 2.60. */
export const SMALLEST_OBJECT_STORE_BYTES = 80_000_000

/** The share of /dev/shm for Ray's object store. Ray accepts at most 90 %, and other programs need some too. */
const STORE_SHARE = 0.88

/** The base limit on a lease's processes and threads. A Ray node with two workers has about 400. */
const BASE_PIDS = 4096

/**
 * Additional processes and threads allowed per core. Programs start about one data loader process per core, and each
 * starts one thread per core (up to 64) when it imports NumPy. Ray's workers need as many again.
 */
const PIDS_PER_CORE = 128

/** The share of a lease's memory that its /tmp may take. */
const TMP_SHARE = 0.25

/**
 * The limits of a lease with this much memory and this many cores. Shared memory and /tmp are part of `memoryMib`,
 * because both are kept in memory and count for the lease's cgroup.
 */
export function leaseLimits(memoryMib: number, cpus: number): Limits {
  const shmMib = Math.max(Math.floor(memoryMib * SHM_SHARE), Math.ceil(SMALLEST_OBJECT_STORE_BYTES / MIB / STORE_SHARE))
  const pids = BASE_PIDS + Math.ceil(PIDS_PER_CORE * cpus)
  return { memoryMib, cpus, pids, shmMib, tmpMib: Math.floor(memoryMib * TMP_SHARE) }
}

/**
 * The limits of a job that has a slot: a share of a unit that other jobs use too. It may use all of the unit's idle
 * capacity. More threads than cores slow a job down, so it gets fewer threads the more jobs share the unit.
 */
export function slotLimits(unit: Limits, slot: UnitOffer): Limits {
  return { ...unit, slot: { cpus: slot.cpus, threads: Math.max(slot.cpus, unit.cpus / (1 + neighboursOf([slot]))) } }
}

export function limitsOfUnits({ units, slot }: { units: readonly UnitOffer[]; slot?: UnitOffer | undefined }): Limits {
  const total = (field: 'memoryMib' | 'cpus'): number => units.reduce((sum, unit) => sum + unit[field], 0)
  const limits = leaseLimits(total('memoryMib'), total('cpus'))
  return slot === undefined ? limits : slotLimits(limits, slot)
}

/** The size of Ray's object store. It leaves a little of /dev/shm to other programs. */
export function objectStoreBytes(limits: Limits): number {
  return Math.max(SMALLEST_OBJECT_STORE_BYTES, Math.floor(limits.shmMib * MIB * STORE_SHARE))
}

/**
 * The memory that Ray may allocate to tasks that request `memory`: the total, minus Ray's overhead and the object
 * store.
 */
export function schedulableMemoryBytes(limits: Limits): number {
  const overheadMib = Math.ceil(RAY_OVERHEAD_MIB + RAY_OVERHEAD_MIB_PER_CORE * Math.max(0, limits.cpus - 2))
  return Math.max(64 * MIB, limits.memoryMib * MIB - objectStoreBytes(limits) - overheadMib * MIB)
}
