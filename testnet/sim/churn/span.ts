/**
 * The history of one node slot as a list of sessions, and the operations that apply zone outages, faults and hangs to
 * it. A slot holds one node at a time; a new node may replace one that has left.
 */
import type { Distribution } from '../math/distribution.ts'
import type { Stream } from '../math/random.ts'
import type { ChurnClass } from './model.ts'
import type { Wave } from './diurnal.ts'

/** A time range in ms. The end is exclusive and may be Infinity. */
export interface Window {
  from: number
  to: number
}

/** One session. */
export interface Span extends Window {
  /** Increments when a new node takes the slot. */
  identity: number
  /** Whether the session ends in a crash rather than a graceful shutdown. Ending during a hang is always a crash. */
  crash: boolean
  /** The cause of the crash, if the model has causes. Absent if a fault or a zone outage ended the session. */
  cause?: string
  /** The windows in which the node hangs, sorted and non-overlapping. */
  hangs?: readonly Window[]
}

/** Options of `sampleSessions`. It starts in steady state at `beginMs`, or with a new session if `fresh` is set. */
export interface SessionOptions {
  beginMs?: number
  endMs: number
  fresh?: boolean
  /** The diurnal wave that modulates when sessions end. */
  wave?: Wave | undefined
  /** Draws the cause of a crash. */
  causeOf?: (() => string) | undefined
}

/** Samples the sessions of one slot of a class. The last one is truncated at `endMs`. */
export function sampleSessions(churnClass: ChurnClass, options: SessionOptions, stream: Stream): Span[] {
  const { on, off, returns, crashes } = churnClass
  const { beginMs = 0, endMs, fresh = false, wave, causeOf } = options
  if (on === undefined || off === undefined) return [{ from: beginMs, to: endMs, identity: 0, crash: false }]
  const spans: Span[] = []
  let identity = 0
  let isOn = fresh || stream.uniform() < on.mean / (on.mean + off.mean)
  for (let at = beginMs, isFirstPeriod = !fresh; at < endMs; isOn = !isOn, isFirstPeriod = false) {
    const length = sampleLengthMs(isOn ? on : off, isFirstPeriod, stream)
    const end = isOn && wave !== undefined ? wave.end(at, length) : at + length
    if (isOn) {
      const crash = stream.uniform() < crashes
      const cause = crash && causeOf !== undefined ? { cause: causeOf() } : {}
      spans.push({ from: at, to: Math.min(endMs, end), identity, crash, ...cause })
    } else if (!isFirstPeriod && stream.uniform() >= returns) identity++
    at = end
  }
  return spans
}

function sampleLengthMs(distribution: Distribution, isResidual: boolean, stream: Stream): number {
  return Math.max(1, Math.round(isResidual ? distribution.residual(stream) : distribution.sample(stream)))
}

/** Clips a history to start at time 0, and renumbers its identities from 0. */
export function fromZero(spans: readonly Span[]): Span[] {
  const remaining = spans.filter(({ to }) => to > 0)
  const firstIdentity = remaining[0]?.identity ?? 0
  return remaining.map((span) =>
    clipHangs({ ...span, from: Math.max(0, span.from), identity: span.identity - firstIdentity })
  )
}

/**
 * Intersects a node's sessions with its failure domain's uptime. If the domain goes down, the session ends in a crash.
 */
export function intersectWithUptime(nodeSpans: readonly Span[], domain: readonly Span[]): Span[] {
  const intersection: Span[] = []
  for (let i = 0, j = 0; i < nodeSpans.length && j < domain.length; ) {
    const a = nodeSpans[i] as Span
    const b = domain[j] as Span
    const from = Math.max(a.from, b.from)
    const to = Math.min(a.to, b.to)
    const cause = a.cause !== undefined && a.to <= b.to ? { cause: a.cause } : {}
    if (from < to) intersection.push({ from, to, identity: a.identity, crash: b.to < a.to || a.crash, ...cause })
    if (a.to < b.to) i++
    else j++
  }
  return intersection
}

/**
 * Takes a node offline during a window, by a crash or gracefully. Afterwards it returns with the same identity, if it
 * would have been online then.
 */
export function withOutage(spans: readonly Span[], window: Window, crash: boolean): Span[] {
  return spans.flatMap((span) => {
    if (span.to <= window.from || span.from >= window.to) return [span]
    const { cause: _, ...rest } = span
    const before = span.from < window.from ? [clipHangs({ ...rest, to: window.from, crash })] : []
    const after = span.to > window.to ? [clipHangs({ ...span, from: window.to })] : []
    return [...before, ...after]
  })
}

/** Clips a span's hangs to its bounds. */
function clipHangs(span: Span): Span {
  const { hangs, ...rest } = span
  if (hangs === undefined) return span
  const remaining = hangs
    .map(({ from, to }) => ({ from: Math.max(from, span.from), to: Math.min(to, span.to) }))
    .filter(({ from, to }) => from < to)
  return remaining.length === 0 ? rest : { ...rest, hangs: remaining }
}

/**
 * Makes a node hang during a window, if it is online when the window begins. A session that would end during the window
 * ends in a crash, and the slot stays empty until the window ends.
 */
export function withHang(spans: readonly Span[], window: Window): Span[] {
  const hanging = spans.find(({ from, to }) => from <= window.from && to > window.from)
  if (hanging === undefined) return [...spans]
  return spans.flatMap((span) => {
    if (span === hanging) {
      const newHang = { from: window.from, to: Math.min(window.to, span.to) }
      return [{ ...span, crash: span.crash || span.to <= window.to, hangs: union([...(span.hangs ?? []), newHang]) }]
    }
    if (span.to <= window.from || span.from >= window.to) return [span]
    return span.to > window.to ? [clipHangs({ ...span, from: window.to })] : []
  })
}

/** Sorts windows and merges those that touch or overlap. */
function union(windows: readonly Window[]): Window[] {
  const joined: Window[] = []
  for (const next of windows.toSorted((a, b) => a.from - b.from)) {
    const last = joined.at(-1)
    if (last !== undefined && next.from <= last.to) last.to = Math.max(last.to, next.to)
    else joined.push({ ...next })
  }
  return joined
}

/**
 * Adjusts a history so that the slot is first occupied at `atMs`. Earlier sessions are dropped. If the slot would be
 * empty then, the next session is extended back to `atMs`.
 */
export function arrivingAt(spans: readonly Span[], atMs: number): Span[] {
  const remaining = spans.filter(({ to }) => to > atMs)
  const [first, ...others] = remaining
  if (first === undefined) return []
  const { identity } = first
  return [clipHangs({ ...first, from: atMs }), ...others].map((span) => ({
    ...span,
    identity: span.identity - identity
  }))
}
