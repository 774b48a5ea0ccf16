/** `swarm job show --timing`: shows how long each step of a job took, as a table with a chart. */
import type { Span } from '../../../jobs/job.ts'
import { tableOf } from '../../format/table.ts'
import { duration } from '../../format/units.ts'
import type { Sink } from '../../terminal/output.ts'

/** Width of the table in characters. The chart gets the rest of the terminal, within these limits. */
const TABLE_WIDTH = 48
const MIN_CHART_WIDTH = 16
const MAX_CHART_WIDTH = 80

/** A part of a run in which the same steps went on. */
export interface Segment {
  startMs: number
  ms: number
  /** The steps that went on. Empty if no span covers this time. */
  steps: string[]
}

/** The spans in the order in which they began. @param nodeName returns a node's name by its peer id */
export function timingTable(sink: Sink, spans: readonly Span[], nodeName: (peer: string) => string): string {
  const ordered = spans.toSorted((a, b) => a.startMs - b.startMs || b.ms - a.ms)
  const from = ordered[0]?.startMs ?? 0
  const until = Math.max(from + 1, ...ordered.map(({ startMs, ms }) => startMs + ms))
  const width = Math.min(MAX_CHART_WIDTH, Math.max(MIN_CHART_WIDTH, sink.width - TABLE_WIDTH))
  return tableOf(sink, ordered, [
    { head: 'STEP', cell: ({ step }) => step },
    { head: 'NODE', least: 8, cell: ({ node }) => nodeName(node) },
    { head: 'BEGINS', right: true, cell: ({ startMs }) => duration(startMs - from) },
    { head: 'TAKES', right: true, cell: ({ ms }) => duration(ms) },
    {
      head: `0${duration(until - from).padStart(width - 1)}`,
      leaveOut: 1,
      cell: (span) => bar(sink, span, from, until, width)
    }
  ])
}

function bar({ colors }: Sink, { startMs, ms }: Span, from: number, until: number, width: number): string {
  const scale = width / (until - from)
  const start = Math.min(width - 1, Math.floor((startMs - from) * scale))
  const length = Math.max(1, Math.min(width - start, Math.round(ms * scale)))
  return `${' '.repeat(start)}${colors.cyan('█'.repeat(length))}`
}

/** Cuts a run wherever a span begins or ends. The times of the segments add up to the whole run. */
export function segments(spans: readonly Span[]): Segment[] {
  const cuts = [...new Set(spans.flatMap(({ startMs, ms }) => [startMs, startMs + ms]))].sort((a, b) => a - b)
  return cuts.slice(1).flatMap((end, at) => {
    const start = cuts[at] ?? end
    const steps = spans
      .filter(({ startMs, ms }) => startMs <= start && startMs + ms >= end && ms > 0)
      .map(({ step }) => step)
    return end > start ? [{ startMs: start, ms: end - start, steps: [...new Set(steps)] }] : []
  })
}

/** The time that no span covers, and the whole time. */
export function uncoveredTime(spans: readonly Span[]): { unownedMs: number; totalMs: number } {
  const all = segments(spans)
  return {
    unownedMs: all.filter(({ steps }) => steps.length === 0).reduce((sum, { ms }) => sum + ms, 0),
    totalMs: all.reduce((sum, { ms }) => sum + ms, 0)
  }
}
