/** What one member of a job has told of its GPUs, cores and memory. */
import { BUSY_PCT } from './idle.ts'
import { Series } from './series.ts'
import { type StepTimes, StepTimesSchema } from './step-times.ts'
import { CPU_METER, type MemberUsage, type UsageMeter, type UsagePiece } from './view.ts'

/** A member that has been silent for this long may be busy. */
const SILENT_MS = 60_000
/** Of a job that has ended, so many values of each meter are kept, which is enough for a small picture. */
const KEPT_POINTS = 30
/** With more meters than this, only their means and peaks are kept. */
const MAX_KEPT_SERIES = 32

export class ToldUsage {
  #meters: Omit<UsageMeter, 'series'>[] = []
  #series = new Map<string, Series>()
  #busyAt = 0
  #at = 0
  dataPct: number | undefined
  stepTimes: StepTimes | undefined

  add({ meters, dataPct, stepTimes }: UsagePiece, now: number): void {
    this.#at = now
    this.dataPct = dataPct
    this.stepTimes = StepTimesSchema.optional().safeParse(stepTimes).data
    this.#meters = meters.map(({ points: _, ...summary }) => summary)
    for (const { unit, points } of meters) {
      const series = this.#series.get(unit) ?? new Series()
      this.#series.set(unit, series)
      for (const { agoMs, ...levels } of points) {
        series.add(now - agoMs, levels)
        // In MIG mode the driver does not tell how busy a slice is, so it never counts as idle.
        const isBusy = levels.utilisationPct === undefined || levels.utilisationPct >= BUSY_PCT
        if (unit !== CPU_METER && isBusy) this.#busyAt = Math.max(this.#busyAt, now - agoMs)
      }
    }
  }

  meters(): UsageMeter[] {
    return this.#meters.map((meter) => {
      const series = this.#series.get(meter.unit)?.view()
      return { ...meter, ...(series && { series }) }
    })
  }

  /** How long none of the GPUs has been busy. Undefined if there are none, or if that is not known. */
  idleMs(startedAt: number, now: number): number | undefined {
    if (this.#meters.every(({ unit }) => unit === CPU_METER) || now - this.#at > SILENT_MS) return undefined
    return Math.max(0, this.#at - Math.max(this.#busyAt, startedAt))
  }
}

/** The small part that is kept of a job for years. */
export function keptUsage(members: readonly MemberUsage[]): MemberUsage[] {
  const count = members.reduce((sum, { meters }) => sum + meters.length, 0)
  return members.map(({ meters, ...member }) => ({
    ...member,
    meters: meters.map(({ series, ...meter }) => ({
      ...meter,
      now: {},
      ...(series === undefined || count > MAX_KEPT_SERIES ? {} : { series: shortened(series) })
    }))
  }))
}

/** Only how busy it was. */
function shortened({ startAt, everyMs, utilisationPct = [] }: NonNullable<UsageMeter['series']>): UsageMeter['series'] {
  const size = Math.max(1, Math.ceil(utilisationPct.length / KEPT_POINTS))
  const slices = Array.from({ length: Math.ceil(utilisationPct.length / size) }, (_, at) =>
    utilisationPct.slice(at * size, (at + 1) * size).filter((value) => value !== null)
  )
  const means = slices.map((values) =>
    values.length === 0 ? null : Math.round(values.reduce((sum, value) => sum + value, 0) / values.length)
  )
  return { startAt, everyMs: everyMs * size, utilisationPct: means }
}
