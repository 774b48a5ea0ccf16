/** The event logs of all nodes. Each line goes to the checker of invariants, to the metrics and to replays. */
import { type Checker, createChecker, type LogLine, type Violation } from '../../../protocol/checker/checker.ts'
import { recordSummary } from '../../../protocol/journal.ts'
import type { SwarmEvent } from '../../../protocol/effects.ts'
import type { Message } from '../../../protocol/messages/messages.ts'
import type { PeerRecord } from '../../../protocol/peer.ts'
import type { Kernel } from '../kernel.ts'
import type { MachineNode, NodeLog, Packet } from './node.ts'
import { EPOCH_AT } from './times.ts'

/**
 * Receives every line with the node that wrote it. Lines that neither an invariant nor a metric needs come to
 * `onQuietLine`, which creates them only if wanted.
 */
export interface LogListener {
  onLine(line: LogLine, node: number): void
  onQuietLine(line: () => LogLine, node: number): void
}

/**
 * Messages that no invariant is about. These are most messages: an offer goes to all providers that fit, each of them
 * answers, and every lease is renewed again and again.
 */
const UNJUDGED: ReadonlySet<string> = new Set(['jobOffer', 'bid', 'refusal', 'leaseRenew'])

/** Writes the lines. Heartbeats write none, as in a real node. */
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
    this.#see({ ...this.#head(node), ...event }, node.index)
  }

  written(node: MachineNode, records: readonly PeerRecord[], input: number): void {
    const line = { ...this.#head(node), event: 'journal:written', records: records.map(recordSummary) }
    this.#see(input === 0 ? line : { ...line, input: `m${input}` }, node.index)
  }

  received(node: MachineNode, { message, via, number }: Packet): void {
    this.#message(node, 'message:received', message.body, () => ({ from: message.from, via, id: `m${number}` }))
  }

  sent(node: MachineNode, body: Message, to: string): void {
    this.#message(node, 'message:sent', body, () => ({ to }))
  }

  /** The broken invariants. Call it once, at the end. */
  end(): Violation[] {
    return this.#checker.end()
  }

  #message(node: MachineNode, event: string, body: Message, fields: () => Record<string, unknown>): void {
    if (!UNJUDGED.has(body.type)) return this.#see(this.#lineOf(node, event, body, fields()), node.index)
    this.lines++
    this.#listener.onQuietLine(() => this.#lineOf(node, event, body, fields()), node.index)
  }

  #lineOf(node: MachineNode, event: string, body: Message, fields: Record<string, unknown>): LogLine {
    const { job, attempt = 0, epoch = 0 } = body as { job?: string; attempt?: number; epoch?: number }
    const about = { ...this.#head(node), event, type: body.type, attempt, epoch, ...fields }
    return job === undefined ? about : { ...about, job }
  }

  #head(node: MachineNode): { t: number; mono: number; node: string } {
    return { t: EPOCH_AT + this.#kernel.now, mono: node.monoMs, node: node.self }
  }

  #see(line: LogLine, node: number): void {
    this.lines++
    this.#checker.see(line)
    this.#listener.onLine(line, node)
  }
}

/** A line as text for people. */
export function describe({ t: _, mono: __, node: ___, event, ...fields }: LogLine): string {
  const shown = Object.entries(fields).filter(([, value]) => typeof value !== 'object')
  return [event, ...shown.map(([name, value]) => `${name}=${String(value)}`)].join(' ')
}
