/** Small curves and bars without axes. The numbers stand beside them. */
import type { JSX } from 'preact'

const WIDTH = 240
const HEIGHT = 44

/** A curve of values that are evenly spaced in time. Where nobody knows a value, it has a gap. */
export function Spark({ values, max }: { values: ReadonlyArray<number | null>; max: number }): JSX.Element {
  const x = (at: number): number => (values.length < 2 ? WIDTH : (at * WIDTH) / (values.length - 1))
  const y = (value: number): number => HEIGHT - 1 - (Math.min(value, max) / max) * (HEIGHT - 2)
  const runs: Array<Array<[number, number]>> = [[]]
  values.forEach((value, at) => {
    if (value === null) runs.push([])
    else runs.at(-1)?.push([x(at), y(value)])
  })
  const line = (points: Array<[number, number]>): string => points.map((point) => point.map(short).join(' ')).join('L')
  const drawn = runs.filter((run) => run.length > 0)
  return (
    <svg class="spark" viewBox={`0 0 ${WIDTH} ${HEIGHT}`} preserveAspectRatio="none" aria-hidden="true">
      {drawn.map((run) => (
        <path
          class="area"
          d={`M${short(run[0]?.[0] ?? 0)} ${HEIGHT}L${line(run)}L${short(run.at(-1)?.[0] ?? 0)} ${HEIGHT}Z`}
        />
      ))}
      {drawn.map((run) => (
        <path class="line" d={`M${line(run.length === 1 ? [run[0] ?? [0, 0], [WIDTH, run[0]?.[1] ?? 0]] : run)}`} />
      ))}
    </svg>
  )
}

function short(value: number): string {
  return String(Math.round(value * 10) / 10)
}
