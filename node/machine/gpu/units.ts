/** Divides a machine into the units that its provider offers. */
import { parseClaimedGpus } from '../../../protocol/fit/gpu-grammar.ts'
import type { UnitId, UnitOffer } from '../../../protocol/messages/messages.ts'
import type { GpuDevice } from '../privileged/verbs.ts'
import { type Gpu, type MachineGpus, selectGpus } from './leasable.ts'
import { divideAmongUnits, offeredMemoryMib } from './shares.ts'

/** What the machine has. */
export interface Hardware extends MachineGpus {
  cores: number
  memoryMib: number
}

/** What the machine's owner wants to offer. */
export interface UnitSettings {
  /** Indices or UUIDs of GPUs, or UUIDs of MIG slices. By default all are offered. */
  gpuIds?: readonly string[] | undefined
  /** `SWARM_CLAIM_GPUS`: GPUs that the machine declares without having them, for tests, such as `A100:80GB:2`. */
  claimGpus?: string | undefined
  /** The number of cores for all units together. By default all cores. */
  cpus?: number | undefined
  /** The memory for all units together, MiB. By default 80 % of the machine's, and never more than 90 %. */
  memoryMib?: number | undefined
  /** Cores of the unit for jobs without GPUs, on a machine with GPUs. By default a quarter; 0 for no such unit. */
  cpuUnitCores?: number | undefined
}

/** The units of a machine and their devices. */
export interface Units {
  units: UnitOffer[]
  /** The devices of the units. Claimed units and `cpu:0` have none. */
  devices: Map<UnitId, GpuDevice>
  /** Warnings for the owner, such as about a GPU ID that does not exist. */
  problems: string[]
}

/**
 * Creates a unit for each GPU, MIG slice and claimed GPU, plus a CPU-only unit so that jobs without GPUs do not occupy
 * one. The units share the machine's cores and memory.
 * @throws GpuGrammarError if the claimed GPUs are not valid
 */
export function makeUnits(hardware: Hardware, settings: UnitSettings): Units {
  const { offered, problems } = selectGpus(hardware, settings.gpuIds)
  const claimed = parseClaimedGpus(settings.claimGpus ?? '').map((gpu) => ({ ...gpu, claimed: true }))
  const all: Gpu[] = [...offered, ...claimed]
  const shared = {
    cpus: Math.min(settings.cpus ?? hardware.cores, hardware.cores),
    memoryMib: offeredMemoryMib(hardware.memoryMib, settings.memoryMib)
  }
  const shares = divideAmongUnits(shared, all.length, settings.cpuUnitCores)
  return {
    units: [
      ...all.map(({ device: _, ...gpu }) => ({ ...gpu, ...shares.gpu })),
      ...(shares.cpu === undefined ? [] : [{ ...CPU_UNIT, ...shares.cpu }])
    ],
    devices: new Map(all.flatMap(({ unit, device }) => (device === undefined ? [] : [[unit, device] as const]))),
    problems
  }
}

const CPU_UNIT: Gpu = { unit: 'cpu:0', model: 'cpu', vramMib: 0, memoryGb: 0, claimed: false }
