/** How busy the GPUs, the cores and the memory of this machine are and were in the last day, whoever uses them. */
import { cpus, freemem, totalmem } from 'node:os'
import type { Clock } from '../clock.ts'
import { Meter } from './meter.ts'
import { rounded, Series } from './series.ts'
import { CPU_METER, type Levels, type UsageMeter, type UsageSeries, MAX_POINTS } from './view.ts'
import * as z from 'zod'
import { replaceFileSync } from '../disk/replace-file.ts'
import { readJsonSync } from '../text/json.ts'

const EVERY_MS = 10_000
/** Entries of five minutes are the longest, so that a day of one GPU takes some 50 kB. */
const KEEP_MS = 20 * 3_600_000
/** A crash loses so much. */
const SAVE_MS = 10 * 60_000
const MIB = 2 ** 20

/** A GPU by the name of its unit, and how it is doing. */
export interface GpuLevels {
  unit: string
  model: string
  levels: Levels
  memoryTotalMib?: number | undefined
}

export class MachineUsage {
  readonly #clock: Clock
  readonly #file: string
  /** Of the time before this start. */
  readonly #before: ReadonlyMap<string, UsageSeries>
  readonly #cpu: Meter
  readonly #gpus = new Map<string, Meter>()
  readonly #timers: NodeJS.Timeout[]
  #last = coreTimes()

  /** @param file keeps the curves over restarts */
  constructor(clock: Clock, file: string) {
    this.#clock = clock
    this.#file = file
    this.#before = readSeries(file, clock.wallMs() - KEEP_MS, clock.wallMs())
    this.#cpu = this.#meterFor(CPU_METER, 'cpu')
    this.#timers = [
      setInterval(() => this.measure(), EVERY_MS).unref(),
      setInterval(() => this.save(), SAVE_MS).unref()
    ]
  }

  #meterFor(unit: string, model: string): Meter {
    return new Meter({ unit, model }, new Series(KEEP_MS, this.#before.get(unit)))
  }

  /** Writes the curves down, which the node does by itself every ten minutes. */
  save(): void {
    const current = this.view().flatMap(({ unit, series }) => (series === undefined ? [] : [[unit, series] as const]))
    saveSeries(this.#file, new Map([...this.#before, ...current]))
  }

  /** Takes over what the driver says. */
  addGpus(gpus: readonly GpuLevels[]): void {
    for (const { unit, model, levels, memoryTotalMib } of gpus) {
      const meter = this.#gpus.get(unit) ?? this.#meterFor(unit, model)
      this.#gpus.set(unit, meter)
      meter.add(this.#clock.wallMs(), levels, memoryTotalMib)
    }
  }

  /** The GPUs, then the cores with the memory. */
  view(): UsageMeter[] {
    if (this.#cpu.summary().now.memoryMib === undefined) this.measure()
    return [...this.#gpus.values(), this.#cpu].map((meter) => meter.view())
  }

  close(): void {
    for (const timer of this.#timers) clearInterval(timer)
    this.save()
  }

  /** Looks at the cores and the memory, which the node does by itself every ten seconds. */
  measure(): void {
    const before = this.#last
    const now = coreTimes()
    this.#last = now
    const allMs = now.allMs - before.allMs
    const busy = allMs === 0 ? {} : { utilisationPct: rounded((100 * (now.busyMs - before.busyMs)) / allMs) }
    const memoryMib = Math.round((totalmem() - freemem()) / MIB)
    this.#cpu.add(this.#clock.wallMs(), { ...busy, memoryMib }, Math.round(totalmem() / MIB))
  }
}

/** Of all cores together, since the machine was started. */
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
const Saved = z.record(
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
 * The curves of the time before this start, by the unit. A file that is missing or broken has nothing,
 * and what is from the future would stop the curves.
 */
export function readSeries(file: string, sinceAt: number, now: number): Map<string, UsageSeries> {
  const saved = Object.entries(Saved.safeParse(readJsonSync(file)).data ?? {}) as Array<[string, UsageSeries]>
  return new Map(saved.filter(([, series]) => series.startAt <= now && endOf(series) >= sinceAt))
}

export function saveSeries(file: string, series: ReadonlyMap<string, UsageSeries>): void {
  try {
    replaceFileSync(file, `${JSON.stringify(Object.fromEntries(series))}\n`, { isDurable: false })
  } catch {
    // On a full disk, only the curves would be lost.
  }
}

function endOf({ startAt, everyMs, ...levels }: UsageSeries): number {
  return startAt + everyMs * Math.max(...Object.values(levels).map((values) => values.length))
}
