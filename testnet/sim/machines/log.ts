/** The event logs of all nodes. Each log line goes to the invariant checker, the metrics and replays. */
import { type Checker, createChecker, type LogLine, type Violation } from '../../../protocol/checker/checker.ts'
import { recordSummary } from '../../../protocol/journal.ts'
import type { SwarmEvent } from '../../../protocol/effects.ts'
import type { Message } from '../../../protocol/messages/messages.ts'
import type { PeerRecord } from '../../../protocol/peer.ts'
import type { Kernel } from '../kernel.ts'
import type { MachineNode, NodeLog, Packet } from './node.ts'
import { EPOCH_AT } from './times.ts'

/**
 * Receives every line with the node that wrote it. Lines that no invariant or metric needs go to `onQuietLine`, which
 * gets a function so that the line is built only on demand.
 */
export interface LogListener {
  onLine(line: LogLine, node: number): void
  onQuietLine(line: () => LogLine, node: number): void
}

/**
 * Message types that no invariant checks. They are most of the traffic: an offer goes to every matching provider, each
 * one replies, and every lease is renewed repeatedly.
 */
const UNCHECKED_MESSAGE_TYPES: ReadonlySet<string> = new Set(['jobOffer', 'bid', 'refusal', 'leaseRenew'])

/** Writes the log lines. As in a real node, heartbeats are not logged. */
export class LineLog implements NodeLog {
  lines = 0
  #kernel: Kernel
  #checker: Checker
  #listener: LogListener

  constructor(kernel: Kernel, listener: LogListener) {
    this.#kernel = kernel
    this.#listener = listener
    this.#checker = createChecker()
  }

  emit(node: MachineNode, event: SwarmEvent): void {
    this.#dispatch({ ...this.#commonFields(node), ...event }, node.index)
  }

  /** Logs a journal write. `input` is the number of the message that caused it, or 0. */
  written(node: MachineNode, records: readonly PeerRecord[], input: number): void {
    const line = { ...this.#commonFields(node), event: 'journal:written', records: records.map(recordSummary) }
    this.#dispatch(input === 0 ? line : { ...line, input: `m${input}` }, node.index)
  }

  received(node: MachineNode, { message, via, number }: Packet): void {
    this.#logMessage(node, 'message:received', message.body, () => ({ from: message.from, via, id: `m${number}` }))
  }

  sent(node: MachineNode, body: Message, to: string): void {
    this.#logMessage(node, 'message:sent', body, () => ({ to }))
  }

  /** Returns the invariant violations. Call it once, at the end. */
  end(): Violation[] {
    return this.#checker.end()
  }

  #logMessage(node: MachineNode, event: string, body: Message, fields: () => Record<string, unknown>): void {
    if (!UNCHECKED_MESSAGE_TYPES.has(body.type))
      return this.#dispatch(this.#lineOf(node, event, body, fields()), node.index)
    this.lines++
    this.#listener.onQuietLine(() => this.#lineOf(node, event, body, fields()), node.index)
  }

  #lineOf(node: MachineNode, event: string, body: Message, fields: Record<string, unknown>): LogLine {
    const { job, attempt = 0, epoch = 0 } = body as { job?: string; attempt?: number; epoch?: number }
    const line = { ...this.#commonFields(node), event, type: body.type, attempt, epoch, ...fields }
    return job === undefined ? line : { ...line, job }
  }

  #commonFields(node: MachineNode): { t: number; mono: number; node: string } {
    return { t: EPOCH_AT + this.#kernel.now, mono: node.monoMs, node: node.self }
  }

  #dispatch(line: LogLine, node: number): void {
    this.lines++
    this.#checker.see(line)
    this.#listener.onLine(line, node)
  }
}

/** Formats a log line as readable text. */
export function describe({ t: _, mono: __, node: ___, event, ...fields }: LogLine): string {
  const scalarFields = Object.entries(fields).filter(([, value]) => typeof value !== 'object')
  return [event, ...scalarFields.map(([name, value]) => `${name}=${String(value)}`)].join(' ')
}
