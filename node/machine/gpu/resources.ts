/** Finds out what this machine can offer: GPUs, cores, memory and disk. */
import { cpus } from 'node:os'
import { dirname, resolve } from 'node:path'
import { diskSpace } from '../disk.ts'
import { allocationProblems, readAllocation } from './allocation.ts'
import type { AmdGpu } from './amd.ts'
import { detectGpus } from './detect.ts'
import type { NvidiaGpu } from './nvidia-rows.ts'
import { makeUnits, type Units, type UnitSettings } from './units.ts'
import { assignedGpus, gpusWith, visibleGpus } from './visible.ts'

/** The machine's resources, as a provider advertises them. */
export interface Resources extends Units {
  /** The number of cores that this process may use, according to its affinity and cgroup. */
  cores: number
  /** Memory of the machine, or of the container in which the node runs, MiB. */
  memoryMib: number
  /** Free space on the data directory's file system, minus the owner's reserve. */
  diskMib: number
  /** All NVIDIA GPUs of the machine, including those that are not offered. */
  gpus: NvidiaGpu[]
  /** Human-readable descriptions: `cpu`, and if there are GPUs also `gpu`, `driver`, `compute` and `utilisation`. */
  notes: Record<string, string>
  /** If set, the reason why the machine must not offer anything. */
  missing?: string
}

/**
 * Detects the machine's resources. This takes a few milliseconds without GPUs. With GPUs it takes one call of the
 * vendor's tool, which is seconds per GPU if the driver has to initialize them. Anything that cannot be detected counts
 * as absent, and is reported in `problems`.
 * @param dataDir the directory for archives and results, which need not exist yet
 * @throws GpuGrammarError if the list of fake GPUs for tests (`claimGpus`) is not valid
 */
export async function detectResources(
  dataDir: string,
  {
    leaveFreeGib = 0,
    gpuCount,
    ...settings
  }: UnitSettings & { leaveFreeGib?: number; gpuCount?: number | undefined } = {}
): Promise<Resources> {
  const allocation = readAllocation()
  const { cores, memoryMib } = allocation
  const [found, diskMib] = await Promise.all([detectGpus({ machineMib: memoryMib }), freeMib(resolve(dataDir))])
  const { missing, ...visible } = assignedGpus(visibleGpus(found, process.env), gpuCount)
  const { units, devices, problems } = makeUnits({ cores, memoryMib, ...found, visible: visible.units }, settings)
  return {
    units,
    devices,
    ...(missing === undefined ? {} : { missing }),
    problems: [
      ...(gpuCount === 0 ? [] : found.problems),
      ...visible.problems,
      ...problems,
      ...allocationProblems({ ...allocation, cores: Math.min(cores, settings.cpus ?? cores) })
    ],
    cores,
    memoryMib,
    diskMib: Math.max(0, diskMib - leaveFreeGib * 1024),
    gpus: found.gpus,
    notes: { cpu: cpus()[0]?.model.trim() ?? '', ...gpuNotes(gpusWith(visible.units, found)) }
  }
}

/**
 * The space that an ordinary user can still write to at `path`, in MiB. If `path` does not exist yet, its nearest
 * existing folder counts.
 */
export async function freeMib(path: string): Promise<number> {
  try {
    return Math.floor((await diskSpace(path)).freeMib)
  } catch (error) {
    const parent = dirname(path)
    if ((error as NodeJS.ErrnoException).code !== 'ENOENT' || parent === path) return 0
    return await freeMib(parent)
  }
}

/**
 * Describes the GPUs for display: the distinct products, drivers and compute capabilities, and each GPU's utilisation.
 */
export function gpuNotes(gpus: ReadonlyArray<NvidiaGpu | AmdGpu>): Record<string, string> {
  const unique = (values: string[]): string => [...new Set(values.filter((value) => value !== ''))].join(', ')
  const notes = {
    gpu: unique(gpus.map((gpu) => gpu.name)),
    driver: unique(gpus.map((gpu) => gpu.driver)),
    compute: unique(gpus.map((gpu) => ('architecture' in gpu ? gpu.architecture : gpu.computeCapability))),
    utilisation: gpus
      .map((gpu) =>
        'utilisationPct' in gpu && gpu.utilisationPct !== undefined ? `${gpu.utilisationPct} %` : 'unknown'
      )
      .join(', ')
  }
  return Object.fromEntries(Object.entries(notes).filter(([, value]) => value !== ''))
}
