/**
 * Builds session histories from an existing churn schedule, such as a trace or a schedule file. A schedule has a fixed
 * number of slots (error messages say "places"), each of which holds one node at a time.
 */
import type { SlotHistories } from './lives.ts'
import { ChurnKind, type ChurnEvent, type Schedule } from './schedule.ts'
import { ScheduleError } from './schedule-file.ts'
import { fromZero, type Span, type Window } from './span.ts'

/**
 * Returns the session histories of `count` slots of a schedule, starting at slot `first`, within a time window.
 * @throws ScheduleError if the schedule has too few slots or is too short
 */
export function historiesOfSchedule(
  schedule: Schedule,
  first: number,
  count: number,
  { from: beginMs, to: endMs }: Window
): SlotHistories {
  const { model, nodes, durationMs, online, events } = schedule
  if (first + count > nodes)
    throw new ScheduleError(
      `${model} has ${nodes} places and ${first + count} are needed; lower the population's count`
    )
  if (endMs > durationMs)
    throw new ScheduleError(
      `${model} covers ${durationMs / 1000} s and the scenario lasts ${(endMs - beginMs) / 1000} s; shorten its phases`
    )
  const histories = Array.from({ length: count }, (): SlotHistory => ({ spans: [] }))
  for (const node of online) histories[node - first]?.spans.push(openSpan(0, 0, endMs))
  for (const event of events) {
    const history = histories[event.node - first]
    if (history !== undefined && event.t < endMs) applyEvent(history, event, endMs)
  }
  const clipToWindow = (spans: OpenSpan[]): Span[] => {
    const shifted = spans.map((span) => shiftEarlier(span, beginMs))
    // A window that starts at 0 is replayed unchanged, including events at time 0 and identity numbers.
    return beginMs === 0 ? shifted : fromZero(shifted)
  }
  return {
    spans: histories.map(({ spans }) => clipToWindow(spans)),
    classes: schedule.classes.slice(first, first + count),
    zones: schedule.zones.slice(first, first + count)
  }
}

interface OpenSpan extends Omit<Span, 'hangs'> {
  hangs: Window[]
}
interface SlotHistory {
  spans: OpenSpan[]
}

/** Shifts all times of a session `byMs` earlier. */
function shiftEarlier({ hangs, ...span }: OpenSpan, byMs: number): Span {
  const shifted = { ...span, from: span.from - byMs, to: span.to - byMs }
  return hangs.length === 0
    ? shifted
    : { ...shifted, hangs: hangs.map(({ from, to }) => ({ from: from - byMs, to: to - byMs })) }
}

function openSpan(from: number, identity: number, endMs: number): OpenSpan {
  return { from, to: endMs, identity, crash: false, hangs: [] }
}

function applyEvent({ spans }: SlotHistory, { t, event, identity, cause }: ChurnEvent, endMs: number): void {
  const last = spans.at(-1)
  const hang = last?.hangs.at(-1)
  if (event === ChurnKind.up) spans.push(openSpan(t, identity, endMs))
  else if (last === undefined) return
  else if (event === ChurnKind.hang) last.hangs.push({ from: t, to: endMs })
  else if (event === ChurnKind.resume && hang !== undefined) hang.to = t
  else {
    if (hang !== undefined && hang.to > t) hang.to = t
    last.to = t
    last.crash = event === ChurnKind.crash
    if (cause !== undefined) last.cause = cause
  }
}
