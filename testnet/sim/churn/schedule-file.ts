/**
 * Reads and writes churn schedule files: one JSON line for the header, then one per event. A schedule has a fixed
 * number of slots (error messages say "places"), each of which holds one node at a time.
 */
import { ChurnKind, type ChurnEvent, type Schedule } from './schedule.ts'
import { SwarmError } from '../../../protocol/errors.ts'

/** An invalid schedule. The message names the file and line, if known. */
export class ScheduleError extends SwarmError {
  constructor(message: string, options?: ErrorOptions) {
    super('ScheduleError', 'bad-schedule', message, options)
  }
}

/** The lines of a schedule's file. */
export function* scheduleLines({ events, ...head }: Schedule): Generator<string> {
  yield JSON.stringify(head)
  for (const event of events) yield JSON.stringify(event)
}

/** Whether a text looks like a schedule, and not like a trace. */
export function isSchedule(text: string): boolean {
  return /^\s*\{[^\n]*"format"\s*:\s*"swarm-churn\//.test(text)
}

/**
 * Reads and validates a schedule file: events must be in time order, and each must be valid in its node's state.
 * @throws ScheduleError with the file and line
 */
export function readSchedule(file: string, text: string): Schedule {
  const rows = text.split('\n').flatMap((row, at) => (row.trim() === '' ? [] : [{ row, line: at + 1 }]))
  const fail = (line: number, problem: string): never => {
    throw new ScheduleError(`${file}, line ${line}: ${problem}`)
  }
  const parse = ({ row, line }: { row: string; line: number }): unknown => {
    try {
      return JSON.parse(row)
    } catch (cause) {
      return fail(line, `not JSON: ${(cause as Error).message}`)
    }
  }
  const [first, ...eventRows] = rows
  if (first === undefined) return fail(1, 'the file is empty; make one with `swarm-testnet sim schedule`')
  const head = parseHeader(parse(first), (problem) => fail(first.line, problem))
  const state = new Int8Array(head.nodes)
  for (const node of head.online) state[node] = 1
  let previousMs = 0
  const events = eventRows.map((each) => {
    const event = parseEvent(parse(each), head, (problem) => fail(each.line, problem))
    if (event.t < previousMs) fail(each.line, `${event.t} ms after ${previousMs} ms: sort the lines by time`)
    previousMs = event.t
    const next = TRANSITIONS[event.event][state[event.node] as number]
    if (next === undefined)
      return fail(each.line, `place ${event.node} ${STATES[state[event.node] as number]} and cannot '${event.event}'`)
    state[event.node] = next
    return event
  })
  return { ...head, events }
}

/** The states of a node slot, worded for error messages: 0 offline, 1 online, 2 hung. */
const STATES = ['is offline', 'is online', 'hangs'] as const

/** The next state for each event and current state. Undefined if the event is invalid in that state. */
const TRANSITIONS: Readonly<Record<ChurnKind, readonly [number?, number?, number?]>> = {
  up: [1, undefined, undefined],
  leave: [undefined, 0, undefined],
  crash: [undefined, 0, 0],
  hang: [undefined, 2, undefined],
  resume: [undefined, undefined, 1]
}

/** The same limit as for a scenario. */
const MAX_NODES = 2_000_000

type Fail = (problem: string) => never

function parseHeader(value: unknown, fail: Fail): Omit<Schedule, 'events'> {
  const head = (value ?? {}) as Partial<Schedule>
  const { format, model, seed, nodes, durationMs, online, classes, zones } = head
  if (format !== 'swarm-churn/1') return fail(`format is ${JSON.stringify(format)}; this reads "swarm-churn/1"`)
  if (!isCount(nodes) || nodes === 0 || nodes > MAX_NODES)
    return fail(`nodes is ${String(nodes)}; a whole number from 1 to ${MAX_NODES} is accepted`)
  if (!isCount(durationMs) || durationMs === 0)
    return fail(`durationMs is ${String(durationMs)}; a whole number from 1 is accepted`)
  const isSlot = (node: unknown): boolean => isCount(node) && node < nodes
  if (!Array.isArray(online) || !online.every(isSlot)) return fail(`online must be a list of places, 0 to ${nodes - 1}`)
  const perSlot = (list: unknown): number[] =>
    Array.isArray(list) && list.length === nodes ? (list as number[]) : Array.from({ length: nodes }, () => -1)
  return {
    format,
    model: String(model ?? 'unnamed'),
    seed: isCount(seed) ? seed : 0,
    nodes,
    durationMs,
    online: [...new Set(online)],
    classes: perSlot(classes),
    zones: perSlot(zones)
  }
}

function parseEvent(value: unknown, { nodes, durationMs }: Omit<Schedule, 'events'>, fail: Fail): ChurnEvent {
  const { t, node, event, identity = 0, cause } = (value ?? {}) as Partial<ChurnEvent>
  if (!isCount(t) || t > durationMs) return fail(`t is ${String(t)}; whole ms from 0 to ${durationMs} are accepted`)
  if (!isCount(node) || node >= nodes) return fail(`node is ${String(node)}; places go from 0 to ${nodes - 1}`)
  if (event === undefined || !Object.hasOwn(ChurnKind, event))
    return fail(`event is ${JSON.stringify(event)}; accepted are ${Object.keys(ChurnKind).join(', ')}`)
  if (!isCount(identity)) return fail(`identity is ${String(identity)}; a whole number from 0 is accepted`)
  return { t, node, event, identity, ...(cause === undefined ? {} : { cause: String(cause) }) }
}

function isCount(value: unknown): value is number {
  return Number.isSafeInteger(value) && (value as number) >= 0
}
