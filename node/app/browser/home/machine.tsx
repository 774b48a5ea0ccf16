/** This machine's load from all users, now and over the last day. */
import type { JSX } from 'preact'
import { dateTime, roughly } from '../../format/units.ts'
import { CPU_METER, type UsageSample, type UsageMeter } from '../../../core/usage/view.ts'
import { useLive } from '../api.tsx'
import { Card, ErrorNotice, ChartDataTable } from '../parts/layout.tsx'
import { Spark } from '../parts/spark.tsx'

const POLL_INTERVAL_MS = 5000
const MIB_PER_GIB = 1024

interface MetricSpec {
  /** The key of this metric in a sample. */
  level: keyof UsageSample
  name: string
  unit: string
  /** The divisor that converts raw values to `unit`. */
  divisor: number
  /** The top of the chart's y axis, unless a value exceeds it. */
  max: (meter: UsageMeter) => number
}

const METRICS: readonly MetricSpec[] = [
  { level: 'utilisationPct', name: 'Utilization', unit: '%', divisor: 1, max: () => 100 },
  {
    level: 'memoryMib',
    name: 'Memory',
    unit: 'GB',
    divisor: MIB_PER_GIB,
    max: ({ memoryTotalMib = 0 }) => memoryTotalMib
  },
  { level: 'temperatureC', name: 'Temperature', unit: '°C', divisor: 1, max: () => 100 },
  { level: 'powerW', name: 'Power', unit: 'W', divisor: 1, max: () => 0 }
]

export function MachineUsage(): JSX.Element {
  const { data, failure } = useLive<{ meters: UsageMeter[] }>('provider/usage', POLL_INTERVAL_MS)
  const meters = data?.meters ?? []
  const startAt = Math.min(...meters.flatMap(({ series }) => series?.startAt || []))
  return (
    <Card
      title="This machine"
      {...(startAt < Infinity ? { about: `in the last ${roughly(Date.now() - startAt)}` } : {})}
    >
      <ErrorNotice failure={failure} />
      {meters.map((meter) => (
        <Meter meter={meter} />
      ))}
    </Card>
  )
}

function Meter({ meter }: { meter: UsageMeter }): JSX.Element {
  const { series, now, memoryTotalMib, unit, model } = meter
  const name = unit === CPU_METER ? 'CPU' : model.toUpperCase()
  const metrics = METRICS.filter(({ level }) => series?.[level] !== undefined)
  const formatValue = ({ level, divisor }: MetricSpec, levels: UsageSample = now): string => {
    const sample = levels[level]
    return sample === undefined
      ? '–'
      : String(sample / divisor < 10 && divisor > 1 ? (sample / divisor).toFixed(1) : Math.round(sample / divisor))
  }
  return (
    <div class="meter">
      <h3>{name}</h3>
      <div class="levels">
        {metrics.map((metric) => {
          const values = series?.[metric.level] ?? []
          const hasTotal = metric.level === 'memoryMib' && memoryTotalMib !== undefined
          return (
            <figure>
              <figcaption>
                <span class="muted">{metric.name}</span>
                <strong>{formatValue(metric)}</strong>
                <span class="muted">
                  {hasTotal ? `of ${Math.round(memoryTotalMib / metric.divisor)} ` : ''}
                  {metric.unit}
                </span>
              </figcaption>
              <Spark values={values} max={Math.max(metric.max(meter), ...values.map((sample) => sample ?? 0)) || 1} />
            </figure>
          )
        })}
      </div>
      <ChartDataTable
        of={name}
        heads={['Time', ...metrics.map((metric) => `${metric.name} (${metric.unit})`)]}
        rows={() =>
          (series?.[metrics[0]?.level ?? 'utilisationPct'] ?? [])
            .map((_, index) => [
              dateTime((series?.startAt ?? 0) + index * (series?.everyMs ?? 0)),
              ...metrics.map((metric) =>
                formatValue(metric, { [metric.level]: series?.[metric.level]?.[index] ?? undefined } as UsageSample)
              )
            ])
            .reverse()
        }
      />
    </div>
  )
}
