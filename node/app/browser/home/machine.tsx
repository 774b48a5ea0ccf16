/** How busy this machine is and was in the last day, whoever uses it. */
import type { JSX } from 'preact'
import { dateTime, roughly } from '../../format/units.ts'
import { CPU_METER, type Levels, type UsageMeter } from '../../../core/usage/view.ts'
import { useLive } from '../api.tsx'
import { Card, Failed, Numbers } from '../parts/layout.tsx'
import { Spark } from '../parts/spark.tsx'

const EVERY_MS = 5000
const GIB = 1024

interface Shown {
  level: keyof Levels
  name: string
  unit: string
  /** Divides the values. */
  by: number
  /** The height of the curve, unless a value is higher. */
  max: (meter: UsageMeter) => number
}

const SHOWN: readonly Shown[] = [
  { level: 'utilisationPct', name: 'Utilization', unit: '%', by: 1, max: () => 100 },
  { level: 'memoryMib', name: 'Memory', unit: 'GB', by: GIB, max: ({ memoryTotalMib = 0 }) => memoryTotalMib },
  { level: 'temperatureC', name: 'Temperature', unit: '°C', by: 1, max: () => 100 },
  { level: 'powerW', name: 'Power', unit: 'W', by: 1, max: () => 0 }
]

export function MachineUsage(): JSX.Element {
  const { data, failure } = useLive<{ meters: UsageMeter[] }>('provider/usage', EVERY_MS)
  const meters = data?.meters ?? []
  const startAt = Math.min(...meters.flatMap(({ series }) => series?.startAt || []))
  return (
    <Card
      title="This machine"
      {...(startAt < Infinity ? { about: `in the last ${roughly(Date.now() - startAt)}` } : {})}
    >
      <Failed failure={failure} />
      {meters.map((meter) => (
        <Meter meter={meter} />
      ))}
    </Card>
  )
}

function Meter({ meter }: { meter: UsageMeter }): JSX.Element {
  const { series, now, memoryTotalMib, unit, model } = meter
  const name = unit === CPU_METER ? 'CPU' : model.toUpperCase()
  const shown = SHOWN.filter(({ level }) => series?.[level] !== undefined)
  const value = ({ level, by }: Shown, of: Levels = now): string => {
    const known = of[level]
    return known === undefined
      ? '–'
      : String(known / by < 10 && by > 1 ? (known / by).toFixed(1) : Math.round(known / by))
  }
  return (
    <div class="meter">
      <h3>{name}</h3>
      <div class="levels">
        {shown.map((each) => {
          const values = series?.[each.level] ?? []
          const total = each.level === 'memoryMib' && memoryTotalMib !== undefined
          return (
            <figure>
              <figcaption>
                <span class="muted">{each.name}</span>
                <strong>{value(each)}</strong>
                <span class="muted">
                  {total ? `of ${Math.round(memoryTotalMib / each.by)} ` : ''}
                  {each.unit}
                </span>
              </figcaption>
              <Spark values={values} max={Math.max(each.max(meter), ...values.map((known) => known ?? 0)) || 1} />
            </figure>
          )
        })}
      </div>
      <Numbers
        of={name}
        heads={['Time', ...shown.map((each) => `${each.name} (${each.unit})`)]}
        rows={() =>
          (series?.[shown[0]?.level ?? 'utilisationPct'] ?? [])
            .map((_, at) => [
              dateTime((series?.startAt ?? 0) + at * (series?.everyMs ?? 0)),
              ...shown.map((each) => value(each, { [each.level]: series?.[each.level]?.[at] ?? undefined } as Levels))
            ])
            .reverse()
        }
      />
    </div>
  )
}
