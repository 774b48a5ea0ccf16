/** Finds all GPUs of the machine, and explains why any of them cannot be offered. */
import { readdir, readFile, readlink } from 'node:fs/promises'
import { basename, join } from 'node:path'
import { type AmdGpu, type AmdPaths, detectAmd } from './amd.ts'
import type { NvidiaGpu } from './nvidia-rows.ts'
import { detectNvidia, type NvidiaDetectionOptions } from './nvidia.ts'

export interface GpuReport {
  gpus: NvidiaGpu[]
  amdGpus: AmdGpu[]
  /** Fixable problems that keep a GPU from being offered, one sentence each. */
  problems: string[]
  /** Notes about GPUs that Swarm cannot use, one sentence per vendor. */
  remarks: string[]
}

export interface GpuDetectionOptions extends NvidiaDetectionOptions, AmdPaths {
  platform?: NodeJS.Platform
}

const VENDORS = { nvidia: '0x10de', amd: '0x1002', intel: '0x8086' } as const
/** PCI classes: display controllers, and processing accelerators, which AMD's Instinct GPUs identify as. */
const GPU_CLASSES = /^0x(03|12)/

export async function detectGpus(options: GpuDetectionOptions = {}): Promise<GpuReport> {
  const { platform = process.platform, pciFolder = '/sys/bus/pci/devices' } = options
  if (platform !== 'linux') {
    const remarks = platform === 'darwin' ? ["Apple's GPU cannot be offered: jobs run on Linux only"] : []
    return { gpus: [], amdGpus: [], problems: [], remarks }
  }
  const [nvidia, amd, vendors] = await Promise.all([detectNvidia(options), detectAmd(options), gpuVendors(pciFolder)])
  const hasNvidia = nvidia.gpus.length + nvidia.problems.length > 0
  const hasAmd = amd.gpus.length + amd.problems.length > 0
  return {
    gpus: nvidia.gpus,
    amdGpus: amd.gpus,
    problems: [
      ...nvidia.problems,
      ...amd.problems,
      ...(vendors.has(VENDORS.nvidia) && !hasNvidia
        ? [
            'this machine has an NVIDIA GPU, but `nvidia-smi` lists none; install the NVIDIA driver (Ubuntu: `sudo ubuntu-drivers install`), then restart the machine'
          ]
        : [])
    ],
    remarks: [
      ...(vendors.has(VENDORS.amd) && !hasAmd
        ? ['the AMD GPU is not offered: it needs ROCm with `amd-smi`, and must be a model that ROCm supports']
        : []),
      ...(vendors.has(VENDORS.intel) ? ["Intel's GPU cannot be offered: Swarm supports NVIDIA and AMD GPUs"] : [])
    ]
  }
}

/**
 * The vendors of the GPUs on the PCI bus, with or without a driver. Skips GPUs that are passed through to a virtual
 * machine.
 */
async function gpuVendors(pciFolder: string): Promise<Set<string>> {
  const devices = await readdir(pciFolder).catch(() => [])
  const read = async (device: string, file: string): Promise<string> =>
    (await readFile(join(pciFolder, device, file), 'utf8').catch(() => '')).trim()
  const vendors = await Promise.all(
    devices.map(async (device) => {
      const driver = await readlink(join(pciFolder, device, 'driver')).then(basename, () => '')
      const isHostGpu = driver !== 'vfio-pci' && GPU_CLASSES.test(await read(device, 'class'))
      return isHostGpu ? await read(device, 'vendor') : ''
    })
  )
  return new Set(vendors)
}
