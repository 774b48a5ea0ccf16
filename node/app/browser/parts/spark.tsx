/** Sparklines: small charts without axes, shown next to their numbers. */
import type { JSX } from 'preact'

const WIDTH = 240
const HEIGHT = 44

/** Plots values that are evenly spaced in time. Null values leave a gap. */
export function Spark({ values, max }: { values: ReadonlyArray<number | null>; max: number }): JSX.Element {
  const x = (index: number): number => (values.length < 2 ? WIDTH : (index * WIDTH) / (values.length - 1))
  const y = (value: number): number => HEIGHT - 1 - (Math.min(value, max) / max) * (HEIGHT - 2)
  const segments: Array<Array<[number, number]>> = [[]]
  values.forEach((value, index) => {
    if (value === null) segments.push([])
    else segments.at(-1)?.push([x(index), y(value)])
  })
  const line = (points: Array<[number, number]>): string =>
    points.map((point) => point.map(formatCoordinate).join(' ')).join('L')
  const nonEmptySegments = segments.filter((segment) => segment.length > 0)
  return (
    <svg class="spark" viewBox={`0 0 ${WIDTH} ${HEIGHT}`} preserveAspectRatio="none" aria-hidden="true">
      {nonEmptySegments.map((segment) => (
        <path
          class="area"
          d={`M${formatCoordinate(segment[0]?.[0] ?? 0)} ${HEIGHT}L${line(segment)}L${formatCoordinate(segment.at(-1)?.[0] ?? 0)} ${HEIGHT}Z`}
        />
      ))}
      {nonEmptySegments.map((segment) => (
        <path
          class="line"
          d={`M${line(segment.length === 1 ? [segment[0] ?? [0, 0], [WIDTH, segment[0]?.[1] ?? 0]] : segment)}`}
        />
      ))}
    </svg>
  )
}

function formatCoordinate(value: number): string {
  return String(Math.round(value * 10) / 10)
}
