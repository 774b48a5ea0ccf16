/** Formats the GPU, CPU and memory utilisation of leases, and the reason why GPUs are idle. */
import type { Idle } from '../../core/usage/idle.ts'
import { CPU_METER, type UsageSample, USAGE_METRICS, type UsageMeter } from '../../core/usage/view.ts'
import type { Sink } from '../terminal/output.ts'
import { sparkLine } from './spark-line.ts'
import { tableOf } from './table.ts'
import { plain } from './text.ts'
import { count, duration, listed } from './units.ts'
import { IdleReason } from '../../core/usage/idle-reason.ts'

const SPARKLINE_WIDTH = 16
/** Above this many rows, a provider's GPUs of the same model are merged into one row. */
const MAX_ROWS = 16
/** With more providers than this, their count is shown instead of their names. */
const MAX_NAMES = 3

/**
 * A meter has the readings of one GPU, or of the CPU. Its `UsageSample` are quantities such as utilization, memory and
 * temperature.
 */
export interface UsageRow {
  /** The name of a provider or a job. */
  name: string
  meters: readonly UsageMeter[]
}

/** Empty if there are no measurements. `head` is the header of the first column. */
export function usageTable(sink: Sink, head: string, allRows: readonly UsageRow[]): string {
  const meters = allRows.flatMap((row) => row.meters)
  if (meters.every(({ mean }) => Object.keys(mean).length === 0)) return ''
  const hasEnded = meters.every(({ now }) => Object.keys(now).length === 0)
  const rows =
    meters.length <= MAX_ROWS ? allRows : allRows.map((row) => ({ ...row, meters: mergeByModel(row.meters) }))
  const statistics = hasEnded ? (['mean', 'peak'] as const) : (['now', 'mean', 'peak'] as const)
  const isMeasured = (level: keyof UsageSample): boolean => meters.some(({ peak }) => peak[level] !== undefined)
  const values = (level: keyof UsageSample, meter: UsageMeter, unit: string, scale = 1): string => {
    const readings = statistics.map((statistic) => meter[statistic][level])
    if (readings.every((value) => value === undefined)) return '–'
    return `${readings.map((value) => (value === undefined ? '–' : compactNumber(value * scale))).join('/')} ${unit}`
  }
  const memory = (meter: UsageMeter): string => {
    const gbPerMib = meter.unit === CPU_METER ? GB_PER_MIB : GPU_GB_PER_MIB
    const total = meter.memoryTotalMib === undefined ? '' : `of ${compactNumber(meter.memoryTotalMib * gbPerMib)} `
    return values('memoryMib', meter, `${total}GB`, gbPerMib)
  }
  const tableRows = rows.flatMap(({ name, meters }) =>
    meters.map((meter, at) => ({ name: at === 0 ? name : '', meter }))
  )
  const columnIfMeasured = <C>(level: keyof UsageSample, column: C): C[] => (isMeasured(level) ? [column] : [])
  const text = tableOf(sink, tableRows, [
    { head, least: 10, cell: ({ name }) => plain(name) },
    { head: 'UNIT', cell: ({ meter }) => (meter.unit === CPU_METER ? 'CPU' : plain(meter.model.toUpperCase())) },
    { head: 'BUSY', right: true, cell: ({ meter }) => values('utilisationPct', meter, '%') },
    { head: 'MEMORY', right: true, leaveOut: 3, cell: ({ meter }) => memory(meter) },
    ...columnIfMeasured('temperatureC', {
      head: 'TEMPERATURE',
      right: true,
      leaveOut: 1,
      cell: ({ meter }: { meter: UsageMeter }) => values('temperatureC', meter, '°C')
    }),
    ...columnIfMeasured('powerW', {
      head: 'POWER',
      right: true,
      leaveOut: 2,
      cell: ({ meter }: { meter: UsageMeter }) => values('powerW', meter, 'W')
    }),
    {
      head: 'AVG BUSY',
      leaveOut: 4,
      cell: ({ meter }) => sparkLine(meter.series?.utilisationPct ?? [], 100, SPARKLINE_WIDTH)
    }
  ])
  return `${text}\n${sink.colors.dim(`each value: ${statistics.join('/')}`)}`
}

const GB_PER_MIB = 1_048_576 / 1e9
/** GPU memory is marketed in binary units: a 24 GB GPU has 24,564 MiB. */
const GPU_GB_PER_MIB = 1 / 1024

/** Rounds to one decimal below 10, and to an integer otherwise. */
function compactNumber(value: number): string {
  return value < 10 ? String(Math.round(value * 10) / 10) : String(Math.round(value))
}

/** Merges the meters of GPUs of the same model: averages their readings, and keeps the highest peak. */
function mergeByModel(meters: readonly UsageMeter[]): UsageMeter[] {
  return [...Map.groupBy(meters, ({ model }) => model).values()].map((group) => {
    const [first] = group as [UsageMeter, ...UsageMeter[]]
    if (group.length === 1) return first
    const join = (statistic: 'now' | 'mean' | 'peak'): UsageSample =>
      Object.fromEntries(
        USAGE_METRICS.flatMap((level) => {
          const readings = group.flatMap((meter) => meter[statistic][level] ?? [])
          const sum = readings.reduce((all, value) => all + value, 0)
          return readings.length === 0
            ? []
            : [[level, statistic === 'peak' ? Math.max(...readings) : sum / readings.length]]
        })
      )
    const length = Math.max(...group.map(({ series }) => series?.utilisationPct?.length ?? 0))
    const meanSeries = Array.from({ length }, (_, at) => {
      const readings = group.flatMap(({ series }) => series?.utilisationPct?.[at] ?? [])
      return readings.length === 0 ? null : readings.reduce((all, value) => all + value, 0) / readings.length
    })
    return {
      ...first,
      model: `${group.length} × ${first.model}`,
      now: join('now'),
      mean: join('mean'),
      peak: join('peak'),
      ...(first.series && { series: { ...first.series, utilisationPct: meanSeries } })
    }
  })
}

/** `GPUs idle for 3 min on amber-newt: waiting for data (34 % transferred)` */
export function idleText({ reason, peers, busy, idleMs, dataPct }: Idle, nameOf: (peer: string) => string): string {
  const names = (peerIds: readonly string[]): string =>
    peerIds.length > MAX_NAMES ? count(peerIds.length, 'provider') : listed(peerIds.map(nameOf))
  const roundedIdleMs = Math.floor(idleMs / 60_000) * 60_000
  return `GPUs idle for ${duration(roundedIdleMs)} on ${names(peers)}: ${IDLE_REASON_TEXTS[reason](names(busy), busy.length, dataPct)}`
}

const IDLE_REASON_TEXTS: Readonly<
  Record<IdleReason, (busy: string, busyCount: number, dataPct: number | undefined) => string>
> = {
  [IdleReason.data]: (_busy, _count, dataPct) => `waiting for data (${dataPct ?? 0} % transferred)`,
  [IdleReason.behind]: (busy, busyCount) =>
    busyCount === 1
      ? `one rank is behind: ${busy} is computing while the others wait`
      : `waiting for ${busy} to finish computing`,
  [IdleReason.unused]: () => 'the program uses no GPU',
  [IdleReason.cpu]: (_busy, busyCount) =>
    `the program is CPU-bound there${busyCount === 0 ? '' : ', and the others wait'}`,
  [IdleReason.unknown]: () => 'the program is waiting for something else; check its log'
}
