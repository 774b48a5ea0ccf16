/**
 * Converts recorded availability traces into churn schedules. Supports SkyPilot's spot JSON, the Failure Trace
 * Archive's `event_trace` table, and tables of node sessions. Each node of a trace gets one slot (node index) in the
 * schedule. Swarm ships no traces, because several have no licence. An invalid line is rejected with its line number.
 */
import { ChurnKind, type ChurnEvent, type Schedule } from './schedule.ts'
import { TraceError } from './trace-error.ts'
import { earliestStart, type Interval, latestEnd, readIntervals, refuseOverlap, type Table } from './trace-intervals.ts'

export { TraceError } from './trace-error.ts'

/**
 * Parses a trace, detecting its format. `text` is the entire file.
 * @throws TraceError
 */
export function readTrace(file: string, text: string): Schedule {
  if (text.trimStart().startsWith('{')) return spotSchedule(file, text)
  if (text.trimStart().startsWith('['))
    throw new TraceError(file, 1, 'a list in JSON; write a table instead, with lines like node,start,end')
  return intervalSchedule(file, readIntervals(file, text))
}

/**
 * Converts `{"metadata":{"gap_seconds":N},"data":[available count, …]}`. Node slot i is online while the count is above
 * i.
 */
function spotSchedule(file: string, text: string): Schedule {
  const { counts, stepMs } = readSpot(file, text)
  const nodes = counts.reduce((most, count) => Math.max(most, count), 1)
  const intervals: Interval[] = []
  /** For each online slot, the index of the sample at which it came online. */
  const onlineSince: number[] = []
  for (let i = 0; i <= counts.length; i++) {
    const count = counts[i] ?? 0
    while (onlineSince.length < count) onlineSince.push(i)
    while (onlineSince.length > count) {
      const from = onlineSince.pop() as number
      intervals.push({ node: String(onlineSince.length), from: from * stepMs, to: i * stepMs, line: 1 })
    }
  }
  intervals.sort((a, b) => Number(a.node) - Number(b.node) || a.from - b.from)
  return buildSchedule(
    file,
    intervals,
    counts.length * stepMs,
    Array.from({ length: nodes }, (_, node) => String(node))
  )
}

/** More instances than any zone had, and few enough to simulate. */
const MAX_COUNT = 100_000

/**
 * Parses a spot trace into the number of available instances at each sample.
 * @throws TraceError
 */
export function readSpot(file: string, text: string): { counts: number[]; stepMs: number } {
  let value: { metadata?: { gap_seconds?: unknown }; data?: unknown }
  try {
    value = JSON.parse(text) as typeof value
  } catch (cause) {
    const { message } = cause as Error
    throw new TraceError(file, Number(/line (\d+)/.exec(message)?.[1] ?? 1), `not JSON: ${message}`)
  }
  const gap = value.metadata?.gap_seconds
  const counts = value.data
  const lineOfKey = (name: string): number => lineAt(text, Math.max(0, text.indexOf(`"${name}"`)))
  if (typeof gap !== 'number' || !(gap > 0))
    throw new TraceError(file, lineOfKey('gap_seconds'), 'metadata.gap_seconds must be above 0')
  if (!Array.isArray(counts) || counts.length === 0)
    throw new TraceError(file, lineOfKey('data'), 'data must be a list of counts')
  const invalidIndex = counts.findIndex((count) => !Number.isInteger(count) || count < 0 || count > MAX_COUNT)
  if (invalidIndex === -1) return { counts: counts as number[], stepMs: Math.round(gap * 1000) }
  const invalidValue = counts[invalidIndex] as unknown
  throw new TraceError(
    file,
    lineOfSample(text, invalidIndex),
    invalidValue === null
      ? `data[${invalidIndex}] is null: the trace has a gap there; cut it in two or fill the gap`
      : `data[${invalidIndex}] is ${JSON.stringify(invalidValue)}; a count is a whole number from 0 to ${MAX_COUNT}`
  )
}

function lineAt(text: string, offset: number): number {
  return text.slice(0, offset).split('\n').length
}

/**
 * The line number of an element of `data`. Counting commas is enough, since only plain numbers precede the first
 * invalid element.
 */
function lineOfSample(text: string, index: number): number {
  let offset = text.indexOf('[', text.indexOf('"data"')) + 1
  for (let remaining = index; remaining > 0; remaining--) offset = text.indexOf(',', offset) + 1
  return lineAt(text, offset + (/^\s*/.exec(text.slice(offset))?.[0].length ?? 0))
}

/** Builds a schedule from a table. It spans from the earliest start to the latest end of all intervals. */
function intervalSchedule(file: string, { all, online }: Table): Schedule {
  const first = earliestStart(all)
  const shifted = online.map((each) => ({ ...each, from: each.from - first, to: each.to - first }))
  return buildSchedule(file, shifted, latestEnd(all) - first, [...new Set(all.map(({ node }) => node))])
}

/** @param names the node names, in slot order */
function buildSchedule(
  file: string,
  intervals: readonly Interval[],
  durationMs: number,
  names: readonly string[]
): Schedule {
  const slotByName = new Map(names.map((name, slot) => [name, slot]))
  const lastByNode = new Map<string, Interval>()
  const online: number[] = []
  const events: ChurnEvent[] = []
  for (const each of intervals) {
    const previous = lastByNode.get(each.node)
    if (previous !== undefined) refuseOverlap(file, previous, each)
    lastByNode.set(each.node, each)
    // A node that joined at the very end of the trace was never seen online.
    if (each.from === durationMs) continue
    const slot = slotByName.get(each.node) as number
    if (each.from === 0) online.push(slot)
    else events.push({ t: each.from, node: slot, event: ChurnKind.up, identity: 0 })
    if (each.to < durationMs) events.push({ t: each.to, node: slot, event: ChurnKind.crash, identity: 0 })
  }
  // If one of a node's intervals ends just as its next begins, put the end first.
  const rank = (kind: ChurnKind): number => (kind === ChurnKind.up ? 1 : 0)
  events.sort((a, b) => a.t - b.t || a.node - b.node || rank(a.event) - rank(b.event))
  const nodes = names.length
  return {
    format: 'swarm-churn/1',
    model: `trace:${file}`,
    seed: 0,
    nodes,
    durationMs,
    online,
    classes: Array.from({ length: nodes }, () => 0),
    zones: Array.from({ length: nodes }, () => -1),
    events
  }
}
