/** Parses the streaming output of the two `nvidia-smi` loops: GPU metrics and process lists. */
import type { GpuProcess, GpuSample } from './samples.ts'

/** The columns requested with `--query-gpu`. */
export const GPU_FIELDS = [
  'uuid',
  'pci.bus_id',
  'utilization.gpu',
  'memory.used',
  'memory.total',
  'temperature.gpu',
  'power.draw',
  'power.limit'
]

/** Further columns, which older drivers reject. `utilization.gpu` counts only kernels. */
export const VIDEO_FIELDS = ['utilization.encoder', 'utilization.decoder']

export interface GpuRow extends Omit<GpuSample, 'atMs' | 'processes'> {
  /** The PCI bus ID, such as `00000000:3B:00.0`. The process list identifies GPUs by it. */
  busId: string
}

/** Parses one row of `--query-gpu`. Returns undefined for an error message or an unresponsive GPU. */
export function parseGpuRow(line: string): GpuRow | undefined {
  const [uuid = '', busId = '', ...rest] = line.split(',').map((part) => part.trim())
  const extraColumns = rest.length + 2 - GPU_FIELDS.length
  if (!/^GPU-[0-9a-f-]+$/i.test(uuid) || ![0, VIDEO_FIELDS.length].includes(extraColumns)) return undefined
  const numbers = rest.map(numberOf)
  const [utilisationPct, memoryUsedMib, memoryTotalMib, temperatureC, powerW, powerLimitW, ...video] = numbers
  const knownVideo = video.filter((pct) => pct !== undefined)
  const videoPct = knownVideo.length === 0 ? undefined : Math.max(...knownVideo)
  const values = { utilisationPct, videoPct, memoryUsedMib, memoryTotalMib, temperatureC, powerW, powerLimitW }
  if (Object.values(values).every((value) => value === undefined)) return undefined
  return { uuid, busId, ...onlyFiniteValues(values) }
}

/** Returns undefined for `[N/A]`, `[Not Supported]` and `[Unknown Error]`. */
function numberOf(text: string): number | undefined {
  return /^\d+(\.\d+)?$/.test(text) ? Number(text) : undefined
}

/** Drops the entries whose value is not a finite number. */
export function onlyFiniteValues<K extends string>(values: Record<K, number | undefined>): Partial<Record<K, number>> {
  return Object.fromEntries(Object.entries(values).filter(([, value]) => Number.isFinite(value))) as never
}

/** A process on a GPU. In MIG mode it runs in one instance. */
export interface InstanceProcess extends GpuProcess {
  gpuInstance?: number
  computeInstance?: number
}

/** Collects each GPU's processes from `nvidia-smi -q -d PIDS`. A blank line ends a GPU's section. */
export class ProcessReader {
  #onGpu: (busId: string, processes: InstanceProcess[]) => void
  #busId: string | undefined
  #processes: InstanceProcess[] = []
  #instances: Pick<InstanceProcess, 'gpuInstance' | 'computeInstance'> = {}

  constructor(onGpu: (busId: string, processes: InstanceProcess[]) => void) {
    this.#onGpu = onGpu
  }

  read(line: string): void {
    const busId = /^GPU ([0-9a-f:.]+)\s*$/i.exec(line)?.[1]
    if (busId !== undefined || line.trim() === '') {
      this.#flushSection()
      this.#busId = busId
      return
    }
    const [, key = '', value = ''] = /^\s+(.*?)\s*:\s?(.*?)\s*$/.exec(line) ?? []
    this.#applyField(key, value)
  }

  #applyField(key: string, value: string): void {
    const last = this.#processes.at(-1)
    if (key === 'GPU instance ID') this.#instances = /^\d+$/.test(value) ? { gpuInstance: Number(value) } : {}
    else if (key === 'Compute instance ID' && /^\d+$/.test(value)) this.#instances.computeInstance = Number(value)
    else if (key === 'Process ID')
      this.#processes.push({ pid: Number(value), name: '', memoryMib: 0, kind: 'compute', ...this.#instances })
    else if (last === undefined) return
    else if (key === 'Type') last.kind = kindOf(value)
    else if (key === 'Name') last.name = value
    else if (key === 'Used GPU Memory') last.memoryMib = Number(/^(\d+) MiB$/.exec(value)?.[1] ?? 0)
  }

  #flushSection(): void {
    if (this.#busId !== undefined) this.#onGpu(this.#busId, this.#processes)
    this.#processes = []
    this.#instances = {}
  }
}

/** `C`, `G` or `C+G`. A client of CUDA's multi-process service has `M+C`. */
function kindOf(type: string): GpuProcess['kind'] {
  if (!type.includes('G')) return 'compute'
  return type.includes('C') ? 'both' : 'graphics'
}
