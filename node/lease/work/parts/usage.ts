/** Measures a lease's GPU, CPU and memory utilization while its work runs. */
import type { GpuSample, GpuSamples } from '../../gpus/samples.ts'
import { onlyFiniteValues } from '../../gpus/smi-output.ts'
import type { SetProgress } from '../../../files/data/progress.ts'
import type { UnitId } from '../../../../protocol/messages/messages.ts'
import type { GpuDevice, Privileged } from '../../../machine/privileged/verbs.ts'
import type { Traffic } from '../../../network/streams/framed.ts'
import type { LeaseContext } from './context.ts'
import { UsageFeed } from '../../../core/usage/feed.ts'
import { IdleTime } from '../../../core/usage/idle-time.ts'
import { Meter } from '../../../core/usage/meter.ts'
import { roundToOneDecimal } from '../../../core/usage/series.ts'
import type { StepTimes } from '../../../core/usage/step-times.ts'
import { countTraffic } from '../../../core/usage/traffic.ts'
import { CPU_METER } from '../../../core/usage/view.ts'
import { within } from '../../../core/waiting.ts'

const SAMPLE_INTERVAL_MS = 5000
/** The minimum sampling interval. CPU utilization is inaccurate over shorter ones. */
const MIN_SAMPLE_INTERVAL_MS = 200
/** The timeout for measuring disk usage, which is slow with many files and must not delay the lease. */
const DISK_USAGE_TIMEOUT_MS = 1000
/** A job that receives more than this between two samples is downloading. Heartbeats and a shell need far less. */
const DOWNLOAD_BYTES = 250_000

/** The resources that a lease has used. A field is absent if this host does not measure it. */
export interface UsedResources {
  cpuMs?: number
  /** The peak. */
  memoryMib?: number
  diskMib?: number
  receivedBytes?: number
  sentBytes?: number
}

export interface LeaseUsageOptions extends Pick<LeaseContext, 'name' | 'clock'> {
  effect: Pick<LeaseContext['effect'], 'units'>
  privileged: Pick<Privileged, 'usage' | 'diskUsageMib'>
  devices: ReadonlyMap<UnitId, GpuDevice>
  gpuSamples?: GpuSamples
  /** The download progress of the lease's datasets. */
  data: () => readonly SetProgress[]
  /** Whether the program has yet to start, or waits for a file of a model hub. */
  isPreparing?: () => boolean
  stepTimes?: () => StepTimes | undefined
  /**
   * Job traffic that went over libp2p streams. The node's sockets have already counted it towards the provider's
   * monthly traffic limit.
   */
  streamed?: () => Traffic | undefined
  /** Receives the lease's total usage before it ends. */
  onEnd: (totals: UsedResources) => void
}

export class LeaseUsage {
  readonly feed: UsageFeed
  #options: LeaseUsageOptions
  #cpu = new Meter({ unit: CPU_METER, model: 'cpu' })
  /** Keyed by GPU UUID. */
  #gpus: Map<string, Meter>
  readonly #idleTime = new IdleTime()
  #timer: NodeJS.Timeout | undefined
  #unsubscribe = (): void => {}
  #isOver = false
  #lastCpuSample: { monoMs: number; cpuMs: number } | undefined
  #totals: UsedResources = {}
  /** The job's traffic until the last sample, and since the one before. */
  #traffic = { bytes: 0, recentBytes: 0 }

  constructor(options: LeaseUsageOptions) {
    this.#options = options
    const { effect, devices, clock } = options
    this.#gpus = new Map(
      effect.units.flatMap(({ unit, model }) => {
        const uuid = devices.get(unit)?.uuid
        return uuid === undefined ? [] : [[uuid, new Meter({ unit, model })] as const]
      })
    )
    this.feed = new UsageFeed(
      [...this.#gpus.values(), this.#cpu],
      () => clock.wallMs(),
      () => this.#dataPct(),
      options.stepTimes
    )
  }

  begin(): void {
    if (this.#timer !== undefined || this.#isOver) return
    void this.#measure()
    this.#timer = setInterval(() => void this.#measure(), SAMPLE_INTERVAL_MS).unref()
    this.#unsubscribe =
      this.#options.gpuSamples?.subscribe((samples) => this.#onGpuSamples(samples)) ?? this.#unsubscribe
  }

  /** How long the program has left all its GPUs idle. Preparing and downloading count as use. */
  idleMs(): number {
    return this.#idleTime.idleMs(this.#options.clock.monoMs())
  }

  /** Whether the job uses the network, or waits for its datasets. */
  isTransferring(): boolean {
    return !this.#isOver && (this.#traffic.recentBytes > DOWNLOAD_BYTES || this.#dataPct() !== undefined)
  }

  /** Measures once more, so that short jobs have values too. */
  async end(): Promise<void> {
    if (this.#isOver) return
    this.#isOver = true
    clearInterval(this.#timer)
    const { privileged, name, onEnd } = this.#options
    const measured = privileged.diskUsageMib(name).catch(() => undefined)
    const [diskMib] = await Promise.all([
      within(DISK_USAGE_TIMEOUT_MS, measured),
      this.#timer === undefined ? undefined : this.#measure()
    ])
    const totals = { ...this.#totals }
    const streamed = this.#options.streamed?.()
    if (streamed !== undefined)
      for (const key of ['receivedBytes', 'sentBytes'] as const) totals[key] = (totals[key] ?? 0) + streamed[key]
    onEnd({ ...totals, ...(diskMib === undefined ? {} : { diskMib }) })
    this.#unsubscribe()
    this.feed.end()
  }

  #onGpuSamples(allSamples: readonly GpuSample[]): void {
    const samples = allSamples.map(withVideoUse)
    const at = this.#options.clock.wallMs()
    for (const sample of samples) {
      const { utilisationPct, memoryUsedMib: memoryMib, temperatureC, powerW, memoryTotalMib } = sample
      const levels = onlyFiniteValues({ utilisationPct, memoryMib, temperatureC, powerW })
      this.#gpus.get(sample.uuid)?.add(at, levels, memoryTotalMib)
    }
    const { clock, isPreparing } = this.#options
    const utilisationOf = (uuid: string): number | undefined =>
      samples.find((each) => each.uuid === uuid)?.utilisationPct
    if (isPreparing?.() === true || this.#dataPct() !== undefined) this.#idleTime.reset()
    else this.#idleTime.add(clock.monoMs(), [...this.#gpus.keys()].map(utilisationOf))
  }

  /** Samples CPU utilization since the last call, and current memory use. */
  async #measure(): Promise<void> {
    const { privileged, name, clock, effect } = this.#options
    const used = (await privileged.usage(name).catch(() => undefined)) ?? {}
    const { cpuMs = Number.NaN, memoryMib = Number.NaN } = used
    countTraffic(bytesOf(used) - bytesOf(this.#totals))
    const bytes = bytesOf(used) + bytesOf(this.#options.streamed?.() ?? {})
    this.#traffic = { bytes, recentBytes: bytes - this.#traffic.bytes }
    // A job in the host's network has no counter of its own, and may be downloading at any time.
    const { receivedBytes = Infinity } = used
    if (receivedBytes - (this.#totals.receivedBytes ?? 0) > DOWNLOAD_BYTES) this.#idleTime.reset()
    this.#totals = { ...this.#totals, ...used, memoryMib: Math.max(this.#totals.memoryMib ?? 0, used.memoryMib ?? 0) }
    const monoMs = clock.monoMs()
    const previous = this.#lastCpuSample
    if (previous !== undefined && monoMs - previous.monoMs < MIN_SAMPLE_INTERVAL_MS) return
    this.#lastCpuSample = { monoMs, cpuMs }
    if (previous === undefined) return
    // Utilization is undefined for a lease without cores.
    const cpus = effect.units.reduce((sum, unit) => sum + unit.cpus, 0) || Number.NaN
    const share = (cpuMs - previous.cpuMs) / (monoMs - previous.monoMs) / cpus
    const levels = { utilisationPct: roundToOneDecimal(Math.min(100, share * 100)), memoryMib: Math.round(memoryMib) }
    const totalMib = effect.units.reduce((sum, unit) => sum + unit.memoryMib, 0)
    this.#cpu.add(clock.wallMs(), onlyFiniteValues(levels), totalMib)
    this.feed.notify()
  }

  /** The percentage of the datasets that is downloaded. Undefined once all are complete. */
  #dataPct(): number | undefined {
    const sets = this.#options.data()
    const sum = (count: (set: SetProgress) => number): number => sets.reduce((all, set) => all + count(set), 0)
    const downloadedBytes = sum(({ haveBytes }) => haveBytes)
    const totalBytes = sum(({ sizeBytes }) => sizeBytes)
    return downloadedBytes >= totalBytes ? undefined : Math.floor((downloadedBytes / totalBytes) * 100)
  }
}

function bytesOf({ receivedBytes = 0, sentBytes = 0 }: UsedResources): number {
  return receivedBytes + sentBytes
}

/** A job that only transcodes runs no kernels, but it uses its GPU. */
function withVideoUse(sample: GpuSample): GpuSample {
  const { utilisationPct, videoPct = 0 } = sample
  return utilisationPct === undefined ? sample : { ...sample, utilisationPct: Math.max(utilisationPct, videoPct) }
}
