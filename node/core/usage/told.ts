/** The GPU, CPU and memory usage that one member of a job has reported. */
import { BUSY_PCT } from './idle.ts'
import { Series } from './series.ts'
import { type StepTimes, StepTimesSchema } from './step-times.ts'
import { CPU_METER, type MemberUsage, type UsageMeter, type UsageUpdate } from './view.ts'

/** After this long without a report, a member's usage is unknown, so it does not count as idle. */
const REPORT_TIMEOUT_MS = 60_000
/** The number of points kept per meter for a finished job, which is enough for a small plot. */
const KEPT_POINTS = 30
/** With more meters than this, only their means and peaks are kept. */
const MAX_KEPT_SERIES = 32

export class ReportedUsage {
  #meters: Omit<UsageMeter, 'series'>[] = []
  #series = new Map<string, Series>()
  #lastBusyAt = 0
  #lastReportAt = 0
  dataPct: number | undefined
  stepTimes: StepTimes | undefined

  add({ meters, dataPct, stepTimes }: UsageUpdate, now: number): void {
    this.#lastReportAt = now
    this.dataPct = dataPct
    this.stepTimes = StepTimesSchema.optional().safeParse(stepTimes).data
    this.#meters = meters.map(({ points: _, ...summary }) => summary)
    for (const { unit, points } of meters) {
      const series = this.#series.get(unit) ?? new Series()
      this.#series.set(unit, series)
      for (const { agoMs, ...levels } of points) {
        series.add(now - agoMs, levels)
        // In MIG mode the driver does not report a slice's utilization, so a slice never counts as idle.
        const isBusy = levels.utilisationPct === undefined || levels.utilisationPct >= BUSY_PCT
        if (unit !== CPU_METER && isBusy) this.#lastBusyAt = Math.max(this.#lastBusyAt, now - agoMs)
      }
    }
  }

  meters(): UsageMeter[] {
    return this.#meters.map((meter) => {
      const series = this.#series.get(meter.unit)?.view()
      return { ...meter, ...(series && { series }) }
    })
  }

  /** How long all GPUs have been idle. Undefined if there are no GPUs, or no recent report. */
  idleMs(startedAt: number, now: number): number | undefined {
    if (this.#meters.every(({ unit }) => unit === CPU_METER) || now - this.#lastReportAt > REPORT_TIMEOUT_MS)
      return undefined
    return Math.max(0, this.#lastReportAt - Math.max(this.#lastBusyAt, startedAt))
  }
}

/** Reduces a job's usage to the summary that its history keeps for years. */
export function usageForHistory(members: readonly MemberUsage[]): MemberUsage[] {
  const count = members.reduce((sum, { meters }) => sum + meters.length, 0)
  return members.map(({ meters, ...member }) => ({
    ...member,
    meters: meters.map(({ series, ...meter }) => ({
      ...meter,
      now: {},
      ...(series === undefined || count > MAX_KEPT_SERIES ? {} : { series: downsample(series) })
    }))
  }))
}

/** Downsamples a series, and keeps only its utilization. */
function downsample({
  startAt,
  everyMs,
  utilisationPct = []
}: NonNullable<UsageMeter['series']>): UsageMeter['series'] {
  const size = Math.max(1, Math.ceil(utilisationPct.length / KEPT_POINTS))
  const slices = Array.from({ length: Math.ceil(utilisationPct.length / size) }, (_, at) =>
    utilisationPct.slice(at * size, (at + 1) * size).filter((value) => value !== null)
  )
  const means = slices.map((values) =>
    values.length === 0 ? null : Math.round(values.reduce((sum, value) => sum + value, 0) / values.length)
  )
  return { startAt, everyMs: everyMs * size, utilisationPct: means }
}
