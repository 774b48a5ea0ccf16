/** Selects the events to log for a provider's owner: leases starting and ending, and refused requesters. */
import { causeName } from '../../core/text/end-cause.ts'
import type { LogEvent } from '../../core/events/events.ts'
import { CONFIRM_COMMAND } from '../../core/state/recoveries.ts'
import type { SwarmNode } from '../../jobs/node.ts'
import { plain } from '../format/text.ts'
import type { LogLevel, NodeLog } from './log.ts'
import { sandboxAudience } from '../../core/offering/sandbox.ts'
import type { Isolation } from '../../machine/privileged/isolation.ts'

/** A refused requester is reported at most once in this time, because it repeats its offers. */
const REPORT_INTERVAL_MS = 10 * 60_000
/** Bounds the deduplication map, since a node may run for years. */
const MAX_REPORTED = 1000

export interface Notice {
  level: LogLevel
  text: string
}

/**
 * Logs notices and, at level debug, all events, until the node stops.
 * @param getLog returns the current log, which can be replaced
 */
export async function logNotices(node: SwarmNode, getLog: () => NodeLog, signal: AbortSignal): Promise<void> {
  const reported = new Map<string, number>()
  for await (const event of node.events({ signal })) {
    const log = getLog()
    log.event(event)
    // A ban is deliberate, so do not suggest a command that allows the peer.
    const { settings, isOwnerOnly, isolation } = node.provider.view()
    const isBanned = settings.banned?.includes(String(event['to'])) === true
    const line = isBanned ? undefined : notice(event, reported, isOwnerOnly, isolation)
    if (line !== undefined) log.write(line.level, line.text, event)
    if (reported.size > MAX_REPORTED) reported.delete(reported.keys().next().value ?? '')
  }
}

/**
 * Returns the notice for an event, or undefined if the event is of no interest to the user.
 * @param reported when each requester and each attempt was last reported; this function updates it
 * @param isOwnerOnly whether the node serves only its owner. It does so after recovering a damaged file, until the
 * owner confirms the recovery
 */
export function notice(
  event: LogEvent,
  reported: Map<string, number>,
  isOwnerOnly = false,
  isolation?: Isolation
): Notice | undefined {
  const { job = '', epoch = '' } = event
  switch (event.event) {
    case 'node:reach':
      return info(`reached  ${text(event['text'])}${joinLine(event['joinLine'])}`)
    case 'token:joined':
      return info(`joined   as a provider of ${text(event['name'])}`)
    case 'pool:changed': {
      const counts = ['starting', 'idle', 'busy', 'stopping'].map((phase) => `${Number(event[phase])} ${phase}`)
      const line = `pool     ${counts.join(', ')}${detail(event['problem'] ?? event['pending'])}`
      return { level: event['problem'] === undefined ? 'info' : 'warn', text: line }
    }
    case 'pool:lost':
      return {
        level: 'warn',
        text: `exiting  this provider is idle and cannot reach its pool${detail(event['reason'])}`
      }
    case 'lease:granted':
      return info(
        `leased   to ${event.peer ?? 'a requester'} for ${job} (${unitCountText(event['units'])}, epoch ${epoch})`
      )
    case 'program:started':
      return isFirstStartEvent(reported, event) ? info(`running  the program of ${job}`) : undefined
    case 'lease:ended':
      return info(`ended    ${job}: ${causeName(text(event['cause']))}${detail(event['detail'])}`)
    case 'receipt:countersigned':
      return info(`receipt  for ${job} is signed by both sides`)
    case 'receipt:disputed':
      return { level: 'warn', text: `receipt  for ${job} is disputed: ${text(event['reason'])}` }
    case 'handover:incomplete':
      return {
        level: 'warn',
        text: `unsent   results or checkpoints of ${job} were not downloaded in time; keep the data directory and restart the node to deliver them`
      }
    case 'alert:raised':
      return event['rule'] === 'claim-due' ? { level: 'warn', text: `wallet   ${text(event['text'])}` } : undefined
    case 'wallet:failed':
      return { level: 'warn', text: `wallet   ${text(event['reason'])}` }
    case 'message:sent':
      return refusalNotice(event, reported, isOwnerOnly, isolation)
    default:
      return undefined
  }
}

function info(text: string): Notice {
  return { level: 'info', text }
}

/** The state machine and the runtime both log the start of a program. Only the first of these events is reported. */
function isFirstStartEvent(reported: Map<string, number>, { job = '', attempt = 0, t }: LogEvent): boolean {
  const key = `${job}/${attempt}`
  if (reported.has(key)) return false
  reported.set(key, t)
  return true
}

function refusalNotice(
  event: LogEvent,
  reported: Map<string, number>,
  isOwnerOnly: boolean,
  isolation?: Isolation
): Notice | undefined {
  const { type, code, to } = event as { type?: unknown; code?: unknown; to?: unknown }
  if (type !== 'refusal' || code !== 'not-allowed' || typeof to !== 'string') return undefined
  if (event.t - (reported.get(to) ?? -REPORT_INTERVAL_MS) < REPORT_INTERVAL_MS) return undefined
  reported.set(to, event.t)
  const hint = {
    anyone: `allow it with: swarm provider set --allow ${to}`,
    friends: 'this sandbox serves at most your friends: see `swarm status`, or invite one with: swarm invite NAME',
    owner: `this sandbox serves only you; if that machine is yours: swarm own add ${to}`
  }[sandboxAudience(isolation)]
  const explanation = isOwnerOnly
    ? `this node serves only you, because a file was damaged or restored; check your friends and bans, then run: ${CONFIRM_COMMAND}`
    : `its requester is not allowed here; ${hint}`
  return { level: 'warn', text: `refused  ${event.job ?? 'a job'}: ${explanation}` }
}

function unitCountText(units: unknown): string {
  const amount = Array.isArray(units) ? units.length : 0
  return `${amount} ${amount === 1 ? 'unit' : 'units'}`
}

/** The join command for other nodes, on its own line and aligned with the log's text. */
function joinLine(value: unknown): string {
  return text(value) === '' ? '' : `\n          others join through: ${text(value)}`
}

function text(value: unknown): string {
  return typeof value === 'string' ? plain(value) : ''
}

function detail(value: unknown): string {
  return text(value) === '' ? '' : ` (${text(value)})`
}
