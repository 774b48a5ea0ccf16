/**
 * Churn schedules: when nodes join and leave. A schedule is generated before a run and can be saved to a file, so that
 * the simulator, real libp2p in virtual time and real processes all see exactly the same churn. It has a fixed number
 * of slots, each of which holds one node at a time.
 */
import type { Diurnal } from './diurnal.ts'
import { drawSlotHistories } from './lives.ts'
import type { ChurnModel } from './model.ts'
import type { Span } from './span.ts'

export { availability } from './lives.ts'

/**
 * `leave` is a graceful shutdown, and `crash` an abrupt one. After `hang`, a node keeps its connections but does not
 * respond until `resume`.
 */
export const ChurnKind = { up: 'up', leave: 'leave', crash: 'crash', hang: 'hang', resume: 'resume' } as const
export type ChurnKind = (typeof ChurnKind)[keyof typeof ChurnKind]

/** One event of a schedule. `identity` increments when a new node takes the slot of one that left permanently. */
export interface ChurnEvent {
  t: number
  node: number
  event: ChurnKind
  identity: number
  /** The cause of a crash, if the model has causes. */
  cause?: string
}

/** A schedule. `online` lists the slots that are online at time 0. */
export interface Schedule {
  format: 'swarm-churn/1'
  /** The name of its model, or of several joined by ` + `. */
  model: string
  seed: number
  nodes: number
  durationMs: number
  online: number[]
  /** Each slot's index into its model's classes, or -1 if it is always online. */
  classes: number[]
  /**
   * Each slot's failure domain (a group of slots that fail together), numbered across the entire schedule, or -1 if it
   * has none.
   */
  zones: number[]
  /** Sorted by time, then by slot. Simultaneous events of one slot keep their order. */
  events: ChurnEvent[]
}

/** `nodes` is the number of slots. */
export interface ScheduleOptions {
  model: ChurnModel
  nodes: number
  durationMs: number
  seed: number
  diurnal?: Diurnal
}

/** Samples a schedule in steady state: as many nodes are online at time 0 as later, each partway through a session. */
export function makeSchedule({ model, ...options }: ScheduleOptions): Schedule {
  const { spans, classes, zones } = drawSlotHistories(model, options)
  const { durationMs, seed } = options
  return { ...scheduleHead(model.name, seed, durationMs, classes, zones), ...eventsOf(spans, durationMs) }
}

/** Builds a schedule's header: everything except `online` and `events`. */
export function scheduleHead(
  model: string,
  seed: number,
  durationMs: number,
  classes: number[],
  zones: number[]
): Omit<Schedule, 'online' | 'events'> {
  return { format: 'swarm-churn/1', model, seed, nodes: classes.length, durationMs, classes, zones }
}

/** Converts the session histories of all slots into events. */
export function eventsOf(histories: readonly Span[][], durationMs: number): Pick<Schedule, 'online' | 'events'> {
  const online: number[] = []
  const events: ChurnEvent[] = []
  for (const [node, spans] of histories.entries()) {
    for (const span of spans) {
      if (span.from >= durationMs) continue
      if (span.from === 0) online.push(node)
      else events.push({ t: span.from, node, event: ChurnKind.up, identity: span.identity })
      events.push(...eventsOfSpan(node, span, durationMs))
    }
  }
  // The sort is stable, so simultaneous events of one slot keep their order.
  events.sort((a, b) => a.t - b.t || a.node - b.node)
  return { online, events }
}

/** The events for a session's hangs and for its end. */
function eventsOfSpan(
  node: number,
  { to, identity, crash, cause, hangs = [] }: Span,
  durationMs: number
): ChurnEvent[] {
  const events: ChurnEvent[] = []
  const add = (t: number, event: ChurnKind): void => {
    const causeField = event === ChurnKind.crash && cause !== undefined ? { cause } : {}
    if (t < durationMs) events.push({ t, node, event, identity, ...causeField })
  }
  for (const hang of hangs) {
    add(hang.from, ChurnKind.hang)
    if (hang.to < to) add(hang.to, ChurnKind.resume)
  }
  const isHung = (hangs.at(-1)?.to ?? -1) >= to
  add(to, crash || isHung ? ChurnKind.crash : ChurnKind.leave)
  return events
}
