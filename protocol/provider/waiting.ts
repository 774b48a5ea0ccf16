/**
 * The line of requesters that wait for this provider: who was refused because it was busy, and for whom it keeps units
 * (README, section 5.1). A restart forgets it; those that still wait ask again within a minute.
 */
import { WAITING_MS } from '../limits.ts'
import type { LeaseKey } from '../effects.ts'
import type { JobOffer, PeerId, Requirements, UnitId } from '../messages/messages.ts'
import { NO_SHARE, type Share } from './strangers-share.ts'
import { type Attempt, type Introducer, leaseKey } from './state.ts'
import type { Turn } from './turn.ts'

/** A requester that was refused, with the last attempt that it asked for. */
export interface Waiting extends Attempt {
  readonly needs: Requirements
  /** The network that it asks from. Empty: not known. */
  readonly origin: string
  /** Who has introduced it, how much that is good for, and until when (wall clock). */
  readonly introduced?: Introducer & { untilAt: number }
  /** When it asked for the first and for the last time (monotonic). */
  readonly sinceMono: number
  readonly askedMono: number
  /** When one of an older version, which cannot be called, will ask again. Absent: it can be called. */
  readonly againMono?: number
}

/** Units that are kept for a requester whose turn it is. */
export interface Call extends Attempt {
  readonly units: readonly UnitId[]
  readonly untilMono: number
  readonly needs: Requirements
  /** It was called in the strangers' part of the time, while peers with room waited. */
  readonly isShare: boolean
  /** It has this place by an introduction. */
  readonly introduced?: Introducer | undefined
  /** It came and has a hold, which others cannot take from it as long as the call lasts. */
  readonly hasCome: boolean
}

export interface Line {
  readonly waiting: readonly Waiting[]
  readonly calls: readonly Call[]
  /** Decides which stranger comes next. It is random, so that nobody can make an identity that is always first. */
  readonly draw: string
  readonly share: Share
}

/** Most requesters' jobs that are remembered. */
export const MAX_WAITING = 256

const NOBODY: Line = Object.freeze({ waiting: [], calls: [], draw: '', share: NO_SHARE })

/** The current line. */
export function lineOf({ state }: Turn): Line {
  return state.live.line ?? NOBODY
}

/** Changes parts of the line. */
export function updateLine(turn: Turn, change: Partial<Line>): void {
  turn.updateLive({ line: { ...lineOf(turn), ...change } })
}

/**
 * Puts a refused requester in line, or notes that it still waits. Undefined if it does not wait: it says so, or, in an
 * older version, asks for the first time.
 */
export function enqueue(turn: Turn, asking: Attempt, { needs, waits = false }: JobOffer): Waiting | undefined {
  if (turn.options.edition !== 2 || (!waits && asking.attempt === 1)) return undefined
  const { monoMs } = turn.at
  const { waiting, draw, share } = lineOf(turn)
  const before = waiting.find((entry) => isSameJob(entry, asking))
  const entry: Waiting = {
    ...asking,
    needs,
    origin: turn.origin === '' ? (before?.origin ?? '') : turn.origin,
    sinceMono: before?.sinceMono ?? monoMs,
    askedMono: monoMs,
    ...(before?.introduced === undefined ? {} : { introduced: before.introduced }),
    ...(waits ? {} : { againMono: Infinity })
  }
  const others = waiting.filter((each) => each !== before)
  const kept = others.length < MAX_WAITING ? others : withoutMostFrequent(others)
  const isFirst = draw === ''
  updateLine(turn, {
    waiting: [...kept, entry],
    ...(isFirst ? { draw: String(turn.at.rng.uint32()), share: { ...share, mono: monoMs } } : {})
  })
  return entry
}

/** Says when a requester of an older version will ask again. */
export function expectAgain(turn: Turn, entry: Waiting, afterMs: number): void {
  const againMono = turn.at.monoMs + afterMs
  const waiting = lineOf(turn).waiting.map((each) => (each === entry ? { ...each, againMono } : each))
  updateLine(turn, { waiting })
}

/** Takes a job out of the line, because it got an answer or needs none any more. */
export function dequeue(turn: Turn, asking: Pick<Attempt, 'requester' | 'job'>): void {
  const { waiting } = lineOf(turn)
  const left = waiting.filter((entry) => !isSameJob(entry, asking))
  if (left.length < waiting.length) updateLine(turn, { waiting: left })
}

/**
 * Removes those that have not asked for a while, and calls whose time is over: that of `ended` is, whatever the clock says.
 * Who has not come may be gone, so its other jobs are not called either until it asks again.
 */
export function forgetOld(turn: Turn, ended?: LeaseKey): void {
  const { monoMs } = turn.at
  const { waiting, calls } = lineOf(turn)
  const over = calls.filter((each) => each.untilMono <= monoMs || leaseKey(each.job, each.attempt) === ended)
  const gone = over.flatMap(({ requester, hasCome }) => (hasCome ? [] : [requester]))
  const left = waiting.filter(
    ({ requester, askedMono }) => monoMs - askedMono < WAITING_MS && !gone.includes(requester)
  )
  if (left.length < waiting.length || over.length > 0)
    updateLine(turn, { waiting: left, calls: calls.filter((each) => !over.includes(each)) })
}

export function isSameJob(a: Pick<Attempt, 'requester' | 'job'>, b: Pick<Attempt, 'requester' | 'job'>): boolean {
  return a.job === b.job && a.requester === b.requester
}

/**
 * Makes room by leaving out the oldest entry of the network that has most of them. So a flood from one place pushes out
 * only itself.
 */
function withoutMostFrequent(waiting: readonly Waiting[]): Waiting[] {
  const groups = Map.groupBy(waiting, ({ origin }) => origin)
  const largest = [...groups.values()].reduce((most, group) => (group.length > most.length ? group : most))
  return waiting.filter((entry) => entry !== largest[0])
}

/** How many peers have a job in this line. */
export function countWaiting(turn: Turn): number {
  return new Set<PeerId>(lineOf(turn).waiting.map(({ requester }) => requester)).size
}
