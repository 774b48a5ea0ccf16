/**
 * Samples the GPUs with two long-running `nvidia-smi` processes: one for metrics, one for process lists. Starting a new
 * one per sample would cost seconds of CPU time on machines where the driver does not stay loaded.
 */
import type { Clock } from '../../core/clock.ts'
import type { NvidiaGpu } from '../../machine/gpu/nvidia-rows.ts'
import { SupervisedProcess } from './endless-program.ts'
import type { GpuProcess, GpuSample, GpuSamples } from './samples.ts'
import {
  GPU_FIELDS,
  type GpuRow,
  type InstanceProcess,
  parseGpuRow,
  ProcessReader,
  VIDEO_FIELDS
} from './smi-output.ts'

const GPU_INTERVAL_S = 5
const PROCESS_INTERVAL_S = 10
/** The rows of one sample arrive separately. They are batched for this long before listeners are notified. */
const BATCH_MS = 200
/**
 * How far a value's age may exceed the sampling interval before it is stale. The driver can take seconds to wake a GPU.
 */
const STALE_GRACE_MS = 30_000
/** Without persistence mode, the first output takes half a minute on a machine with many GPUs. */
const IDLE_TIMEOUT_MS = 120_000

export interface SamplerOptions {
  gpus: ReadonlyArray<Pick<NvidiaGpu, 'uuid' | 'mig'>>
  clock: Clock
  /** The initial restart backoff, for tests. */
  firstPauseMs?: number
}

interface Timestamped<T> {
  value: T
  monoMs: number
  wallMs: number
}

export class SmiSampler implements GpuSamples {
  #options: SamplerOptions
  #gpus = new Map<string, Timestamped<GpuRow>>()
  /** Keyed by PCI bus ID. */
  #processes = new Map<string, Timestamped<InstanceProcess[]>>()
  #listeners = new Set<(samples: readonly GpuSample[]) => void>()
  #notifyTimer: NodeJS.Timeout | undefined
  #programs: SupervisedProcess[] = []

  constructor(options: SamplerOptions) {
    this.#options = options
    const reader = new ProcessReader((busId, processes) => this.#processes.set(busId, this.#timestamp(processes)))
    // AMD GPUs have no nvidia-smi.
    if (options.gpus.length === 0) return
    const withVideo = this.#run(gpuQuery([...GPU_FIELDS, ...VIDEO_FIELDS]), (line) => {
      if (!line.includes('not a valid field')) return this.#onGpu(line)
      void withVideo.close().catch(() => {})
      this.#run(gpuQuery(GPU_FIELDS), (row) => this.#onGpu(row))
    })
    this.#run(['-q', '-d', 'PIDS', '-l', `${PROCESS_INTERVAL_S}`], (line) => reader.read(line))
  }

  #run(args: string[], onLine: (line: string) => void): SupervisedProcess {
    const { firstPauseMs } = this.#options
    const program = new SupervisedProcess({
      argv: ['nvidia-smi', ...args],
      onLine,
      silenceMs: IDLE_TIMEOUT_MS,
      firstPauseMs
    })
    this.#programs.push(program)
    return program
  }

  latest(uuid: string): GpuSample | undefined {
    return this.#freshSamples().find((sample) => sample.uuid === uuid)
  }

  subscribe(onSamples: (samples: readonly GpuSample[]) => void): () => void {
    this.#listeners.add(onSamples)
    return () => void this.#listeners.delete(onSamples)
  }

  async close(): Promise<void> {
    clearTimeout(this.#notifyTimer)
    this.#listeners.clear()
    await Promise.all(this.#programs.map((program) => program.close()))
  }

  #onGpu(line: string): void {
    const row = parseGpuRow(line)
    if (row === undefined) return
    this.#gpus.set(row.uuid, this.#timestamp(row))
    this.#notifyTimer ??= setTimeout(() => {
      this.#notifyTimer = undefined
      const samples = this.#freshSamples()
      for (const listener of this.#listeners) listener(samples)
    }, BATCH_MS).unref()
  }

  #timestamp<T>(value: T): Timestamped<T> {
    const { clock } = this.#options
    return { value, monoMs: clock.monoMs(), wallMs: clock.wallMs() }
  }

  #isFresh({ monoMs }: Timestamped<unknown>, intervalS: number): boolean {
    return this.#options.clock.monoMs() - monoMs <= intervalS * 1000 + STALE_GRACE_MS
  }

  /** Returns the samples of physical GPUs, each followed by those of its MIG slices. */
  #freshSamples(): GpuSample[] {
    return [...this.#gpus.values()].flatMap((gpu) => {
      if (!this.#isFresh(gpu, GPU_INTERVAL_S)) return []
      const { busId, ...values } = gpu.value
      const processList = this.#processes.get(busId)
      const processes =
        processList !== undefined && this.#isFresh(processList, PROCESS_INTERVAL_S) ? processList.value : undefined
      const sample = { ...values, atMs: gpu.wallMs, ...(processes && { processes: processes.map(toGpuProcess) }) }
      const slices = this.#options.gpus.find(({ uuid }) => uuid === values.uuid)?.mig ?? []
      return [sample, ...slices.map((slice) => sampleOfSlice(sample, slice, processes))]
    })
  }
}

function gpuQuery(fields: readonly string[]): string[] {
  return [`--query-gpu=${fields.join(',')}`, '--format=csv,noheader,nounits', '-l', `${GPU_INTERVAL_S}`]
}

/**
 * The driver reports neither utilisation nor memory use for a MIG slice, only its processes and their memory.
 * Temperature and power are those of the whole GPU.
 */
function sampleOfSlice(
  { utilisationPct: _, videoPct: _video, memoryUsedMib: _used, processes: _all, ...parentGpu }: GpuSample,
  { uuid, vramMib, gpuInstance, computeInstance }: NvidiaGpu['mig'][number],
  all: readonly InstanceProcess[] | undefined
): GpuSample {
  const sliceProcesses = all?.filter(
    (each) => each.gpuInstance === gpuInstance && each.computeInstance === computeInstance
  )
  return {
    ...parentGpu,
    uuid,
    memoryTotalMib: vramMib,
    ...(sliceProcesses && {
      memoryUsedMib: sliceProcesses.reduce((sum, { memoryMib }) => sum + memoryMib, 0),
      processes: sliceProcesses.map(toGpuProcess)
    })
  }
}

function toGpuProcess({ pid, name, memoryMib, kind }: InstanceProcess): GpuProcess {
  return { pid, name, memoryMib, kind }
}
