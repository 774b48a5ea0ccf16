/** Turns a machine's GPUs and MIG slices into leasable units, with the devices that a sandbox gets. */
import { gpuClass, marketedGb } from '../../../protocol/fit/gpu-grammar.ts'
import type { UnitId } from '../../../protocol/messages/messages.ts'
import type { GpuDevice } from '../privileged/verbs.ts'
import type { AmdGpu } from './amd.ts'
import type { NvidiaGpu } from './nvidia-rows.ts'

/** A GPU or MIG slice that forms one unit. */
export interface Gpu {
  unit: UnitId
  model: string
  vramMib: number
  memoryGb: number
  /** Whether this is a fake GPU declared with `SWARM_CLAIM_GPUS` for tests. It has no device. */
  claimed: boolean
  /** The compute capability. Absent if the driver is too old to report it, and for AMD GPUs. */
  compute?: string
  device?: GpuDevice
}

/** A machine's GPUs, by vendor. */
export interface MachineGpus {
  gpus: readonly NvidiaGpu[]
  amdGpus?: readonly AmdGpu[]
  /** The units that were assigned to this process. By default all. */
  visible?: readonly UnitId[]
}

/** A GPU with the names by which its owner can choose it. */
interface NamedGpu {
  gpu: Gpu
  names: string[]
}

/**
 * Returns the GPUs that the owner offers, and a message for each that cannot be offered.
 * @param gpuIds the owner's `--gpu-ids`, or undefined for all
 */
export function selectGpus(
  { gpus, amdGpus = [], visible }: MachineGpus,
  gpuIds: readonly string[] | undefined
): { offered: Gpu[]; problems: string[] } {
  const all: NamedGpu[] = [
    ...gpus.flatMap((gpu) =>
      leasableUnitsOf(gpu).map((part) => ({ gpu: part, names: [String(gpu.index), gpu.uuid, part.unit] }))
    ),
    ...amdGpus.map((gpu) => ({ gpu: amdGpu(gpu), names: [String(gpu.index), gpu.id] }))
  ]
  const { wanted, unknown } = gpuIds === undefined ? { wanted: all, unknown: [] } : matchGpuIds(all, gpus, gpuIds)
  const installedList = [...gpus, ...amdGpus].map((gpu) => `${gpu.index} (${gpu.name})`).join(', ') || 'none'
  const assigned = visible?.flatMap((unit) => wanted.filter(({ gpu }) => gpu.unit === unit)) ?? wanted
  const unassigned = gpuIds === undefined ? [] : wanted.filter((each) => !assigned.includes(each))
  const { offered, hidden } = limitToOneInWsl(assigned.map(({ gpu }) => gpu))
  return {
    offered,
    problems: [
      ...gpus.filter(({ migEnabled, mig }) => migEnabled && mig.length === 0).map(noSliceMessage),
      ...unknown.map((id) => `GPU ${id} is not on this machine; it has ${installedList}`),
      ...unassigned.map(
        ({ gpu, names }) =>
          `GPU ${names[0]} (${gpu.unit}) is not offered: CUDA_VISIBLE_DEVICES or a similar variable hides it, and --gpu-ids numbers all GPUs of the machine`
      ),
      ...hidden
    ]
  }
}

function matchGpuIds(
  all: readonly NamedGpu[],
  gpus: readonly NvidiaGpu[],
  gpuIds: readonly string[]
): { wanted: NamedGpu[]; unknown: string[] } {
  const ids = new Set(gpuIds.map((id) => id.toLowerCase()))
  // A GPU in MIG mode without slices has no unit, but its owner may name it.
  const validNames = [...all.flatMap(({ names }) => names), ...gpus.flatMap((gpu) => [String(gpu.index), gpu.uuid])]
  const lowerNames = new Set(validNames.map((name) => name.toLowerCase()))
  return {
    wanted: all.filter(({ names }) => names.some((name) => ids.has(name.toLowerCase()))),
    unknown: gpuIds.filter((id) => !lowerNames.has(id.toLowerCase()))
  }
}

/** In WSL each job can use all GPUs, so only one is offered. */
function limitToOneInWsl(gpus: Gpu[]): { offered: Gpu[]; hidden: string[] } {
  const wslGpus = gpus.filter(({ device }) => device?.driver === 'wsl')
  if (wslGpus.length < 2) return { offered: gpus, hidden: [] }
  const [best, ...others] = wslGpus.toSorted((a, b) => b.vramMib - a.vramMib)
  const names = others.map(({ model }) => model.toUpperCase()).join(', ')
  return {
    offered: gpus.filter((gpu) => gpu === best || !wslGpus.includes(gpu)),
    hidden: [
      `in WSL a job can use all GPUs of the machine, so only the ${best?.model.toUpperCase()} is offered and not: ${names}; --gpu-ids chooses another one`
    ]
  }
}

function noSliceMessage({ index }: NvidiaGpu): string {
  return `GPU ${index} is in MIG mode and has no slice, so it is not offered: nvidia-smi mig -cgi … -C creates one`
}

function leasableUnitsOf(gpu: NvidiaGpu): Gpu[] {
  const compute = gpu.computeCapability === '' ? {} : { compute: gpu.computeCapability }
  if (!gpu.migEnabled) {
    const device = { uuid: gpu.uuid, minor: gpu.minor, ...(gpu.isWsl === true ? { driver: 'wsl' as const } : {}) }
    return [{ ...gpuOf(gpu.uuid, gpu.name, gpu.vramMib), ...compute, device }]
  }
  return gpu.mig.map((slice) => ({
    ...gpuOf(slice.uuid, `${gpu.name} MIG ${slice.profile}`, slice.vramMib),
    ...compute,
    device: { uuid: slice.uuid, minor: gpu.minor, migCapabilityPaths: slice.capabilityPaths }
  }))
}

function amdGpu({ id, name, vramMib, renderMinor }: AmdGpu): Gpu {
  return { ...gpuOf(id, name, vramMib), device: { uuid: id, minor: renderMinor, driver: 'amd' } }
}

function gpuOf(unit: UnitId, name: string, vramMib: number): Gpu {
  return { unit, model: gpuClass(name), vramMib, memoryGb: marketedGb(name, vramMib), claimed: false }
}
