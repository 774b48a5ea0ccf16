/** Divides a machine's cores and memory among its GPU units and one CPU-only unit. */

/** The largest share of the machine's memory that can be offered. The node and the system need the rest. */
const MAX_MEMORY_SHARE = 0.9
/** The share of memory that is offered by default. */
const DEFAULT_MEMORY_SHARE = 0.8

/**
 * The share of a GPU machine that is reserved for CPU-only jobs. Loading data for a GPU takes several cores, and a home
 * machine has only 8 to 16, so the GPU keeps three quarters.
 */
const CPU_UNIT_SHARE = 1 / 4
/** Python and Ray need about 1 GB before a program has started. */
const MIN_CPU_UNIT_MIB = 2048

/** Cores and memory of one unit. */
export interface Share {
  cpus: number
  memoryMib: number
}

export interface Shares {
  /** The share of each GPU unit. */
  gpu: Share
  /** The share of the CPU-only unit. Absent if the machine is too small for one. */
  cpu?: Share
}

/**
 * Divides a machine's offered cores and memory among its units. Without GPUs, the CPU-only unit gets everything.
 * Otherwise all GPUs get equal shares, and the CPU-only unit gets a quarter of the machine or one GPU's share,
 * whichever is less.
 * @param cpuUnitCores the cores of the CPU-only unit, if the owner has set them; 0 for no such unit
 */
export function divideAmongUnits({ cpus, memoryMib }: Share, gpus: number, cpuUnitCores?: number): Shares {
  if (gpus === 0) return { gpu: { cpus: 0, memoryMib: 0 }, cpu: { cpus, memoryMib } }
  const cpuUnitShare = Math.min(CPU_UNIT_SHARE, 1 / (gpus + 1))
  const cores = Math.floor(Math.min(cpuUnitCores ?? cpus * cpuUnitShare, cpus - gpus))
  const mib = Math.floor((memoryMib * cores) / cpus)
  const hasRoom = cores >= 1 && (cpuUnitCores !== undefined || mib >= MIN_CPU_UNIT_MIB)
  const cpu = hasRoom ? { cpus: cores, memoryMib: mib } : undefined
  const gpu = {
    cpus: equalPart(cpus - (cpu?.cpus ?? 0), gpus, 10),
    memoryMib: equalPart(memoryMib - (cpu?.memoryMib ?? 0), gpus, 1)
  }
  return cpu === undefined ? { gpu } : { gpu, cpu }
}

/** The memory that a machine offers, in MiB. */
export function offeredMemoryMib(machineMib: number, wantedMib?: number): number {
  return Math.floor(Math.min(wantedMib ?? machineMib * DEFAULT_MEMORY_SHARE, machineMib * MAX_MEMORY_SHARE))
}

/** An equal part of `total`, rounded down to a multiple of 1/`steps`. */
function equalPart(total: number, count: number, steps: number): number {
  return Math.floor((total / count) * steps) / steps
}
