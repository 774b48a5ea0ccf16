/**
 * Watches the GPUs with two `nvidia-smi` that run as long as the node does. A new one for each look would take seconds
 * of a core on machines whose driver does not stay loaded. One prints the values of all GPUs, the other their processes.
 */
import type { Clock } from '../../core/clock.ts'
import type { NvidiaGpu } from '../../machine/gpu/nvidia-rows.ts'
import { EndlessProgram } from './endless-program.ts'
import type { GpuProcess, GpuSample, GpuSamples } from './samples.ts'
import { GPU_FIELDS, type GpuRow, type InstanceProcess, parseGpuRow, ProcessReader } from './smi-output.ts'

const GPUS_EVERY_S = 5
const PROCESSES_EVERY_S = 10
/** The rows of one look come one after the other. They are told together. */
const GATHER_MS = 200
/** So much older may a value be than the pause between two looks. A driver that wakes a GPU takes seconds. */
const LATE_MS = 30_000
/** Without persistence mode, the first answer of a machine with many GPUs takes half a minute. */
const SILENCE_MS = 120_000

export interface SamplerOptions {
  gpus: ReadonlyArray<Pick<NvidiaGpu, 'uuid' | 'mig'>>
  clock: Clock
  /** For tests. */
  firstPauseMs?: number
}

interface Known<T> {
  value: T
  monoMs: number
  wallMs: number
}

export class SmiSampler implements GpuSamples {
  #options: SamplerOptions
  #gpus = new Map<string, Known<GpuRow>>()
  /** By bus id. */
  #processes = new Map<string, Known<InstanceProcess[]>>()
  #listeners = new Set<(samples: readonly GpuSample[]) => void>()
  #telling: NodeJS.Timeout | undefined
  #programs: EndlessProgram[] = []

  constructor(options: SamplerOptions) {
    this.#options = options
    const reader = new ProcessReader((busId, processes) => this.#processes.set(busId, this.#known(processes)))
    const shared = { silenceMs: SILENCE_MS, firstPauseMs: options.firstPauseMs }
    const query = [`--query-gpu=${GPU_FIELDS.join(',')}`, '--format=csv,noheader,nounits', '-l', `${GPUS_EVERY_S}`]
    // AMD GPUs have no nvidia-smi.
    if (options.gpus.length === 0) return
    this.#programs = [
      new EndlessProgram({ ...shared, argv: ['nvidia-smi', ...query], onLine: (line) => this.#onGpu(line) }),
      new EndlessProgram({
        ...shared,
        argv: ['nvidia-smi', '-q', '-d', 'PIDS', '-l', `${PROCESSES_EVERY_S}`],
        onLine: (line) => reader.read(line)
      })
    ]
  }

  latest(uuid: string): GpuSample | undefined {
    return this.#all().find((sample) => sample.uuid === uuid)
  }

  subscribe(onSamples: (samples: readonly GpuSample[]) => void): () => void {
    this.#listeners.add(onSamples)
    return () => void this.#listeners.delete(onSamples)
  }

  async close(): Promise<void> {
    clearTimeout(this.#telling)
    this.#listeners.clear()
    await Promise.all(this.#programs.map((program) => program.close()))
  }

  #onGpu(line: string): void {
    const row = parseGpuRow(line)
    if (row === undefined) return
    this.#gpus.set(row.uuid, this.#known(row))
    this.#telling ??= setTimeout(() => {
      this.#telling = undefined
      const samples = this.#all()
      for (const listener of this.#listeners) listener(samples)
    }, GATHER_MS).unref()
  }

  #known<T>(value: T): Known<T> {
    const { clock } = this.#options
    return { value, monoMs: clock.monoMs(), wallMs: clock.wallMs() }
  }

  #isFresh({ monoMs }: Known<unknown>, everyS: number): boolean {
    return this.#options.clock.monoMs() - monoMs <= everyS * 1000 + LATE_MS
  }

  /** Whole GPUs, each followed by its slices. */
  #all(): GpuSample[] {
    return [...this.#gpus.values()].flatMap((gpu) => {
      if (!this.#isFresh(gpu, GPUS_EVERY_S)) return []
      const { busId, ...values } = gpu.value
      const known = this.#processes.get(busId)
      const processes = known !== undefined && this.#isFresh(known, PROCESSES_EVERY_S) ? known.value : undefined
      const sample = { ...values, atMs: gpu.wallMs, ...(processes && { processes: processes.map(publicPart) }) }
      const slices = this.#options.gpus.find(({ uuid }) => uuid === values.uuid)?.mig ?? []
      return [sample, ...slices.map((slice) => sampleOfSlice(sample, slice, processes))]
    })
  }
}

/**
 * The driver tells neither how busy a slice is nor how much of its memory is in use, but which programs run in it and
 * what they hold. Temperature and power are those of the whole GPU.
 */
function sampleOfSlice(
  { utilisationPct: _, memoryUsedMib: _used, processes: _all, ...whole }: GpuSample,
  { uuid, vramMib, gpuInstance, computeInstance }: NvidiaGpu['mig'][number],
  all: readonly InstanceProcess[] | undefined
): GpuSample {
  const own = all?.filter((each) => each.gpuInstance === gpuInstance && each.computeInstance === computeInstance)
  return {
    ...whole,
    uuid,
    memoryTotalMib: vramMib,
    ...(own && {
      memoryUsedMib: own.reduce((sum, { memoryMib }) => sum + memoryMib, 0),
      processes: own.map(publicPart)
    })
  }
}

function publicPart({ pid, name, memoryMib, kind }: InstanceProcess): GpuProcess {
  return { pid, name, memoryMib, kind }
}
