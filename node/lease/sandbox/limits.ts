/** How the memory of a lease is divided between the parts of its sandbox. */
import { neighboursOf } from '../../../protocol/fit/slots.ts'
import type { UnitOffer } from '../../../protocol/messages/messages.ts'
import type { Limits } from '../../machine/privileged/verbs.ts'

const MIB = 1024 * 1024

/**
 * What Ray's own processes need on a head without a dashboard, in MiB. 316 were measured with Ray 2.58 (proportional
 * set size).
 */
const RAY_OVERHEAD_MIB = 320

/** What they need more for each core: at 128 cores Ray's own server had 469 MiB instead of 40. */
const RAY_OVERHEAD_MIB_PER_CORE = 3.5

/** The share of a lease's memory that may be shared memory. Ray's own default for its object store is 30 %. */
const SHM_SHARE = 0.3

/** The smallest object store that was tried with Ray 2.60. */
export const SMALLEST_OBJECT_STORE_BYTES = 80_000_000

/** The share of /dev/shm for Ray's object store. Ray accepts at most 90 %, and other programs need some too. */
const STORE_SHARE = 0.88

/** How many processes and threads any lease may have. A Ray node with two workers has about 400. */
const LEAST_PIDS = 4096

/**
 * How many more it may have for each of its cores. Programs start about one process for each core to load data. Each of
 * these has a thread for each core as soon as it imports numpy, 64 at most. Ray's workers need as many again.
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
  const pids = LEAST_PIDS + Math.ceil(PIDS_PER_CORE * cpus)
  return { memoryMib, cpus, pids, shmMib, tmpMib: Math.floor(memoryMib * TMP_SHARE) }
}

/**
 * The limits of a packed job, which may use all that is idle of its unit. Threads beyond the cores that a job gets slow it
 * down, so it has fewer of them on a fuller machine.
 */
export function slotLimits(unit: Limits, slot: UnitOffer): Limits {
  return { ...unit, slot: { cpus: slot.cpus, threads: Math.max(slot.cpus, unit.cpus / (1 + neighboursOf([slot]))) } }
}

/** The size of Ray's object store. It leaves a little of /dev/shm to other programs. */
export function objectStoreBytes(limits: Limits): number {
  return Math.max(SMALLEST_OBJECT_STORE_BYTES, Math.floor(limits.shmMib * MIB * STORE_SHARE))
}

/**
 * The memory that Ray may promise to tasks which ask for `memory`: what its own processes and the object store leave.
 */
export function schedulableMemoryBytes(limits: Limits): number {
  const overheadMib = Math.ceil(RAY_OVERHEAD_MIB + RAY_OVERHEAD_MIB_PER_CORE * Math.max(0, limits.cpus - 2))
  return Math.max(64 * MIB, limits.memoryMib * MIB - objectStoreBytes(limits) - overheadMib * MIB)
}
