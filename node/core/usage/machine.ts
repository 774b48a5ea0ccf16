/** Records this machine's total GPU, CPU and memory utilization over the last day, including use outside Swarm. */
import { cpus, freemem, totalmem } from 'node:os'
import type { Clock } from '../clock.ts'
import { Meter } from './meter.ts'
import { roundToOneDecimal, Series } from './series.ts'
import { CPU_METER, type UsageSample, type UsageMeter, type UsageSeries, MAX_POINTS } from './view.ts'
import * as z from 'zod'
import { replaceFileSync } from '../disk/replace-file.ts'
import { readState } from '../state/state-files.ts'

const SAMPLE_INTERVAL_MS = 10_000
/**
 * The minimum history to keep. Samples are averaged into time buckets, and this caps a bucket at about five minutes, so
 * that a day of one GPU takes about 50 kB.
 */
const KEEP_MS = 20 * 3_600_000
/** A crash loses at most this much history. */
const SAVE_INTERVAL_MS = 10 * 60_000
const MIB = 2 ** 20

/** A sample of one GPU, identified by its unit name. */
export interface GpuUsageSample {
  unit: string
  model: string
  levels: UsageSample
  memoryTotalMib?: number | undefined
}

export class MachineUsage {
  readonly #clock: Clock
  readonly #file: string
  /** The time series saved before this start, keyed by unit. */
  readonly #savedSeries: ReadonlyMap<string, UsageSeries>
  readonly #cpu: Meter
  readonly #gpus = new Map<string, Meter>()
  readonly #timers: NodeJS.Timeout[]
  #lastCoreTimes = coreTimes()

  /** @param file persists the time series across restarts */
  constructor(clock: Clock, file: string) {
    this.#clock = clock
    this.#file = file
    this.#savedSeries = readSeries(file, clock.wallMs() - KEEP_MS, clock.wallMs())
    this.#cpu = this.#meterFor(CPU_METER, 'cpu')
    this.#timers = [
      setInterval(() => this.measure(), SAMPLE_INTERVAL_MS).unref(),
      setInterval(() => this.save(), SAVE_INTERVAL_MS).unref()
    ]
  }

  #meterFor(unit: string, model: string): Meter {
    return new Meter({ unit, model }, new Series(KEEP_MS, this.#savedSeries.get(unit)))
  }

  /** Saves the time series. Called automatically every ten minutes. */
  save(): void {
    const current = this.view().flatMap(({ unit, series }) => (series === undefined ? [] : [[unit, series] as const]))
    saveSeries(this.#file, new Map([...this.#savedSeries, ...current]))
  }

  /** Records GPU samples from the driver. */
  addGpus(gpus: readonly GpuUsageSample[]): void {
    for (const { unit, model, levels, memoryTotalMib } of gpus) {
      const meter = this.#gpus.get(unit) ?? this.#meterFor(unit, model)
      this.#gpus.set(unit, meter)
      meter.add(this.#clock.wallMs(), levels, memoryTotalMib)
    }
  }

  /** The GPU meters, followed by the meter for CPU and memory. */
  view(): UsageMeter[] {
    if (this.#cpu.summary().now.memoryMib === undefined) this.measure()
    return [...this.#gpus.values(), this.#cpu].map((meter) => meter.view())
  }

  close(): void {
    for (const timer of this.#timers) clearInterval(timer)
    this.save()
  }

  /** Samples CPU and memory. Called automatically every ten seconds. */
  measure(): void {
    const previous = this.#lastCoreTimes
    const now = coreTimes()
    this.#lastCoreTimes = now
    const allMs = now.allMs - previous.allMs
    const busy =
      allMs === 0 ? {} : { utilisationPct: roundToOneDecimal((100 * (now.busyMs - previous.busyMs)) / allMs) }
    const memoryMib = Math.round((totalmem() - freemem()) / MIB)
    this.#cpu.add(this.#clock.wallMs(), { ...busy, memoryMib }, Math.round(totalmem() / MIB))
  }
}

/** Cumulative CPU time of all cores since boot. */
function coreTimes(): { busyMs: number; allMs: number } {
  let busyMs = 0
  let allMs = 0
  for (const { times } of cpus()) {
    const sum = times.user + times.nice + times.sys + times.irq + times.idle
    allMs += sum
    busyMs += sum - times.idle
  }
  return { busyMs, allMs }
}

const Values = z.array(z.number().nonnegative().nullable()).max(MAX_POINTS).optional()
const SavedSeriesSchema = z.record(
  z.string(),
  z.object({
    startAt: z.number().nonnegative(),
    everyMs: z.number().positive(),
    utilisationPct: Values,
    memoryMib: Values,
    temperatureC: Values,
    powerW: Values
  })
)

/**
 * Loads the saved time series, keyed by unit. A missing or corrupt file yields none. Series that start in the future
 * are dropped, because they would not advance.
 */
export function readSeries(file: string, sinceAt: number, now: number): Map<string, UsageSeries> {
  const saved = Object.entries(SavedSeriesSchema.safeParse(readState(file, 'usage.json')).data ?? {}) as Array<
    [string, UsageSeries]
  >
  return new Map(saved.filter(([, series]) => series.startAt <= now && endOf(series) >= sinceAt))
}

export function saveSeries(file: string, series: ReadonlyMap<string, UsageSeries>): void {
  try {
    replaceFileSync(file, `${JSON.stringify(Object.fromEntries(series))}\n`, { isDurable: false })
  } catch {
    // Ignore a full disk: only the usage history is lost.
  }
}

function endOf({ startAt, everyMs, ...levels }: UsageSeries): number {
  return startAt + everyMs * Math.max(...Object.values(levels).map((values) => values.length))
}
