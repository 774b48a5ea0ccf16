/** `swarm job show --timing`: shows how long each step of a job took, as a table with a Gantt chart. */
import type { Span } from '../../../jobs/job.ts'
import { tableOf } from '../../format/table.ts'
import { duration } from '../../format/units.ts'
import type { Sink } from '../../terminal/output.ts'

/** Width of the table in characters. The chart gets the rest of the terminal, within these limits. */
const TABLE_WIDTH = 48
const MIN_CHART_WIDTH = 16
const MAX_CHART_WIDTH = 80

/** A time interval during which the same steps were active. */
export interface Segment {
  startMs: number
  ms: number
  /** The active steps. Empty if no span covers this interval. */
  steps: string[]
}

/**
 * Lists the spans by start time.
 * @param nodeName returns the name of the node with this peer ID
 */
export function timingTable(sink: Sink, spans: readonly Span[], nodeName: (peer: string) => string): string {
  const ordered = spans.toSorted((a, b) => a.startMs - b.startMs || b.ms - a.ms)
  const fromMs = ordered[0]?.startMs ?? 0
  const untilMs = Math.max(fromMs + 1, ...ordered.map(({ startMs, ms }) => startMs + ms))
  const width = Math.min(MAX_CHART_WIDTH, Math.max(MIN_CHART_WIDTH, sink.width - TABLE_WIDTH))
  return tableOf(sink, ordered, [
    { head: 'STEP', cell: ({ step }) => step },
    { head: 'NODE', least: 8, cell: ({ node }) => nodeName(node) },
    { head: 'BEGINS', right: true, cell: ({ startMs }) => duration(startMs - fromMs) },
    { head: 'TAKES', right: true, cell: ({ ms }) => duration(ms) },
    {
      head: `0${duration(untilMs - fromMs).padStart(width - 1)}`,
      leaveOut: 1,
      cell: (span) => bar(sink, span, fromMs, untilMs, width)
    }
  ])
}

function bar({ colors }: Sink, { startMs, ms }: Span, fromMs: number, untilMs: number, width: number): string {
  const scale = width / (untilMs - fromMs)
  const start = Math.min(width - 1, Math.floor((startMs - fromMs) * scale))
  const length = Math.max(1, Math.min(width - start, Math.round(ms * scale)))
  return `${' '.repeat(start)}${colors.cyan('█'.repeat(length))}`
}

/** Splits a run at every span boundary. The segments' durations add up to the total. */
export function segments(spans: readonly Span[]): Segment[] {
  const boundaries = [...new Set(spans.flatMap(({ startMs, ms }) => [startMs, startMs + ms]))].sort((a, b) => a - b)
  return boundaries.slice(1).flatMap((end, index) => {
    const start = boundaries[index] ?? end
    const steps = spans
      .filter(({ startMs, ms }) => startMs <= start && startMs + ms >= end && ms > 0)
      .map(({ step }) => step)
    return end > start ? [{ startMs: start, ms: end - start, steps: [...new Set(steps)] }] : []
  })
}

/** Returns the time that no span covers (`unownedMs`), and the total time. */
export function uncoveredTime(spans: readonly Span[]): { unownedMs: number; totalMs: number } {
  const all = segments(spans)
  return {
    unownedMs: all.filter(({ steps }) => steps.length === 0).reduce((sum, { ms }) => sum + ms, 0),
    totalMs: all.reduce((sum, { ms }) => sum + ms, 0)
  }
}
