/** Finds the machine's AMD GPUs through `amd-smi`, which comes with ROCm. */
import { access, readdir } from 'node:fs/promises'
import { join } from 'node:path'
import { gpuClass } from '../../../protocol/fit/gpu-models.ts'
import { runSmi } from '../privileged/gpu/smi.ts'

/** One GPU that ROCm can use. */
export interface AmdGpu {
  /** Its number in `amd-smi`. */
  index: number
  /** `AMD-` and its address on the PCI bus, which is unique in this machine. */
  id: string
  /** Product name, such as `AMD Instinct MI300X`. */
  name: string
  vramMib: number
  /** Version of the driver amdgpu. */
  driver: string
  /** The GPU architecture, such as `gfx942`. ROCm packages are built for specific ones. */
  architecture: string
  /** The number of its device node `/dev/dri/renderD<number>`. */
  renderMinor: number
}

export interface AmdReport {
  gpus: AmdGpu[]
  /** One sentence for each GPU that cannot be offered. */
  problems: string[]
}

/** Paths to probe. Tests override them. */
export interface AmdPaths {
  /** The directories to search for `amd-smi`, separated by colons. */
  path?: string
  /** Usually /sys/bus/pci/devices. */
  pciFolder?: string
  /** Usually /dev/kfd, through which programs reach ROCm's driver. */
  kfd?: string
}

/** ROCm installs its tools here, which is not always on PATH. */
const ROCM_FOLDER = '/opt/rocm/bin'

/** Finds the AMD GPUs. Without `amd-smi`, reports no GPUs and no problems. */
export async function detectAmd(paths: AmdPaths = {}): Promise<AmdReport> {
  const { path = `${process.env['PATH'] ?? ''}:${ROCM_FOLDER}`, pciFolder = '/sys/bus/pci/devices' } = paths
  const output = await runSmi('amd-smi', ['static', '--asic', '--bus', '--vram', '--driver', '--json'], path)
  if (output === undefined) return { gpus: [], problems: [] }
  const found = parseAmdStatic(output.stdout)
  if (found === undefined) {
    const lines = output.text.trim().split('\n')
    const errorLine =
      lines.find((line) => /error/i.test(line)) ?? (lines.at(-1) || `exit code ${output.code ?? 'none'}`)
    return {
      gpus: [],
      problems: [`no AMD GPU is offered: amd-smi lists none (${errorLine}); repair ROCm until it does`]
    }
  }
  const hasKfd = await access(paths.kfd ?? '/dev/kfd').then(
    () => true,
    () => false
  )
  const rows = await Promise.all(
    found.map(async (gpu) => {
      const renderMinor = await renderMinorOf(join(pciFolder, gpu.address))
      const isPartitioned = found.some((other) => other !== gpu && other.address === gpu.address)
      const problem = isPartitioned ? PARTITIONED_PROBLEM : problemOf(gpu, hasKfd, renderMinor)
      if (problem !== undefined) return `GPU ${gpu.index} (${gpu.name}) is not offered: ${problem}`
      const { address, ...rest } = gpu
      return { ...rest, id: `AMD-${address}`, renderMinor: renderMinor ?? 0 }
    })
  )
  return {
    gpus: rows.filter((row) => typeof row !== 'string'),
    problems: rows.filter((row) => typeof row === 'string')
  }
}

/** A GPU as `amd-smi static` describes it. `address` is its PCI address, such as `0000:83:00.0`. */
export type AmdRow = Omit<AmdGpu, 'id' | 'renderMinor'> & { address: string }

/**
 * Parses the output of `amd-smi static --json`. Older versions print a list, newer ones an object with the list in
 * `gpu_data`. Warnings may precede it. Integrated graphics have no model in their name and are skipped. Returns
 * undefined for any other output.
 */
export function parseAmdStatic(text: string): AmdRow[] | undefined {
  const data = firstJson(text)
  const list = Array.isArray(data) ? data : field(data, 'gpu_data')
  if (!Array.isArray(list)) return undefined
  return list.flatMap((entry: unknown) => {
    const asic = field(entry, 'asic')
    const vram = field(entry, 'vram')
    const name = textOf(field(asic, 'market_name'))
    if (gpuClass(name) === '') return []
    return [
      {
        index: Number(field(entry, 'gpu')) || 0,
        name,
        vramMib: sizeMib(field(vram, 'size')),
        driver: textOf(field(field(entry, 'driver'), 'version')),
        architecture: textOf(field(asic, 'target_graphics_version')).toLowerCase(),
        address: textOf(field(field(entry, 'bus'), 'bdf')).toLowerCase()
      }
    ]
  })
}

function firstJson(text: string): unknown {
  const start = text.search(/^[[{]/m)
  const end = Math.max(text.lastIndexOf(']'), text.lastIndexOf('}'))
  try {
    return JSON.parse(text.slice(Math.max(0, start), end + 1))
  } catch {
    return undefined
  }
}

function field(value: unknown, name: string): unknown {
  return typeof value === 'object' && value !== null ? (value as Record<string, unknown>)[name] : undefined
}

function textOf(value: unknown): string {
  return typeof value === 'string' && value !== 'N/A' ? value : ''
}

/** Parses `{ value: 196592, unit: 'MB' }`, or `196592 MB` in older versions. The unit is really MiB. */
function sizeMib(size: unknown): number {
  const value = field(size, 'value') ?? (typeof size === 'string' ? /^\d+(?= MB$)/.exec(size)?.[0] : size)
  return Number.isFinite(Number(value)) ? Math.floor(Number(value)) : 0
}

const PARTITIONED_PROBLEM =
  'it is divided into partitions, which jobs cannot lease yet; `sudo amd-smi set --compute-partition SPX` merges them'

function problemOf({ vramMib, architecture }: AmdRow, hasKfd: boolean, renderMinor?: number): string | undefined {
  if (/^gfx[1-8]\d\d$/.test(architecture)) return `ROCm no longer supports it (${architecture})`
  if (vramMib <= 0) return 'amd-smi does not report how much memory it has; update ROCm'
  if (!hasKfd) return "/dev/kfd is missing; load AMD's driver with `sudo modprobe amdgpu`"
  return renderMinor === undefined ? "it has no device node in /dev/dri; load AMD's driver again" : undefined
}

async function renderMinorOf(device: string): Promise<number | undefined> {
  const names = await readdir(join(device, 'drm')).catch(() => [])
  const minor = names.map((name) => /^renderD(\d+)$/.exec(name)?.[1]).find((found) => found !== undefined)
  return minor === undefined ? undefined : Number(minor)
}
