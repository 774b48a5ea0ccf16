/**
 * Transports messages between state machines. Messages can be delayed, lost or bounced, as with a real node's outbox
 * and inbox.
 */
import { responderFilter } from '../../../protocol/market/answers.ts'
import type { Message, PeerId, Signed } from '../../../protocol/messages/messages.ts'
import type { World } from '../part.ts'
import { Purpose, type Stream } from '../math/random.ts'
import type { LineLog } from './log.ts'
import type { MachineNode, Packet } from './node.ts'
import type { Offers } from './offers.ts'
import type { Peers } from './peers.ts'
import { Pool } from './pool.ts'
import type { PubSub } from './pubsub.ts'
import { MessageSizes } from './message-sizes.ts'
import { DIAL_TIMEOUT_MS, EPOCH_AT, CONNECTION_RESET_FRACTION } from './times.ts'

/** The kernel event kinds that the messenger uses. */
export interface MessengerKinds {
  message: number
  unreachable: number
  forget: number
}

/** How long a publication is kept. GossipSub forgets the messages that it has seen after 2 min. */
const PUBLICATION_TTL_MS = 120_000
/** The message types used to find providers and lease them for a job. */
const MARKET_MESSAGE_TYPES: ReadonlySet<string> = new Set([
  'jobOffer',
  'bid',
  'refusal',
  'award',
  'leaseGrant',
  'commit',
  'lease',
  'free'
])

/** A gossip message in flight, with predicates that select the nodes that would respond to it. */
interface Publication {
  packet: Packet
  isResponder: (peer: PeerId) => boolean
  wouldBid: (node: number) => boolean
}

/** Sends, publishes and delivers messages. */
export class Messenger {
  /** Publishes the offers. Set right after construction. */
  pubsub: PubSub | undefined
  /** Returns a node's IP network as its peers observe it. Set right after construction. */
  originOf: ((node: number) => string) | undefined
  onSend: ((type: string, bytes: number) => void) | undefined
  dialMs: ((from: number, to: number) => number) | undefined
  #world: World
  #peers: Peers
  #offers: Offers
  #log: LineLog
  #kinds: MessengerKinds
  #stream: Stream
  #packets = new Pool<Packet>()
  #bounced = new Pool<Packet>()
  #publications = new Pool<Publication>()
  #sizes = new MessageSizes()
  #lastPacketNumber = 0

  constructor(world: World, peers: Peers, offers: Offers, log: LineLog, kinds: MessengerKinds) {
    this.#world = world
    this.#peers = peers
    this.#offers = offers
    this.#log = log
    this.#kinds = kinds
    this.#stream = world.stream(Purpose.protocol, -402)
  }

  send(from: MachineNode, to: PeerId, body: Message, ttlMs: number): void {
    this.#deliver(from, to, this.#seal(from, body, ttlMs))
  }

  sendToAll(from: MachineNode, to: readonly PeerId[], body: Message, ttlMs: number): void {
    const message = this.#seal(from, body, ttlMs)
    for (const peer of to) this.#deliver(from, peer, message)
  }

  #deliver(from: MachineNode, to: PeerId, message: Signed<Message>): void {
    const { kernel } = this.#world
    const { body } = message
    const packet: Packet = {
      number: ++this.#lastPacketNumber,
      to,
      message,
      via: 'direct',
      origin: this.originOf?.(from.index)
    }
    if (body.type !== 'heartbeat') this.#log.sent(from, body, to)
    if (to === from.self) {
      kernel.at(kernel.now, this.#kinds.message, from.index, this.#packets.put(packet))
      return
    }
    const node = this.#peers.currentNodeOf(to)
    if (node < 0 || !this.#isAlive(node)) return this.#bounce(from, node, packet)
    if (!this.#isDialable(from.index, node)) return this.#bounce(from, -1, packet)
    const bytes = this.#sizes.of(message)
    this.onSend?.(body.type, bytes)
    if (MARKET_MESSAGE_TYPES.has(body.type)) this.#world.metrics.count('market_bytes', bytes)
    const arrivesAt = this.#world.deliver(from.index, node, bytes, 'control')
    const dialMs = this.dialMs?.(from.index, node) ?? 0
    if (arrivesAt >= 0) kernel.at(arrivesAt + dialMs, this.#kinds.message, node, this.#packets.put(packet))
  }

  publish(from: MachineNode, topics: readonly string[], body: Message, ttlMs: number): void {
    if (body.type !== 'jobOffer') return
    const message = this.#seal(from, body, ttlMs)
    const packet: Packet = {
      number: ++this.#lastPacketNumber,
      to: topics.join(),
      message,
      via: 'gossip',
      origin: undefined
    }
    this.#log.sent(from, body, packet.to)
    const token = this.#publications.put({
      packet,
      isResponder: responderFilter(body),
      wouldBid: this.#offers.wouldBid(body.needs)
    })
    const bytes = this.#sizes.of(packet.message)
    this.#world.metrics.count('market_bytes', bytes)
    this.pubsub?.publish(from.index, topics, bytes, token)
    this.#world.kernel.after(PUBLICATION_TTL_MS, this.#kinds.forget, from.index, token)
  }

  /**
   * Delivers a publication only if the node would react. The node must be among the selected responders. If it has no
   * state machine yet, it must also be one that would bid.
   */
  onPublication(node: number, token: number): void {
    const publication = this.#publications.get(token)
    if (publication === undefined || !publication.isResponder(this.#peers.idOf(node))) return
    if (this.#peers.existingMachine(node) === undefined && !publication.wouldBid(node)) return
    this.#peers.machine(node).receive(publication.packet)
  }

  forget(token: number): void {
    this.#publications.take(token)
  }

  /** Delivers a message, unless the node went offline or was replaced meanwhile. */
  arrive(node: number, poolIndex: number): void {
    const packet = this.#packets.take(poolIndex)
    if (this.#peers.idOf(node) !== packet.to || !this.#isAlive(node)) return
    this.#peers.machine(node).receive(packet)
  }

  /** Reports a failed dial to the sender. */
  unreachable(node: number, poolIndex: number): void {
    const { to, message } = this.#bounced.take(poolIndex)
    if (this.#peers.currentNodeOf(message.from) !== node) return
    const { type, job = '', attempt = 0 } = message.body as { type: string; job?: string; attempt?: number }
    const report = { type: 'unreachable', peer: to, messageType: type, job, attempt, reason: 'no answer' } as const
    const machineNode = this.#peers.existingMachine(node)
    if (machineNode?.isAlive === true) machineNode.input({ type: 'report', report })
  }

  /** Whether a node's process is running: it is online, hanging or shutting down. */
  #isAlive(node: number): boolean {
    return this.#world.online[node] === 1 || this.#peers.existingMachine(node)?.isAlive === true
  }

  /**
   * Whether a node, possibly behind NAT, can be dialed. Returns true across a partition, because those messages are
   * dropped silently instead of bounced.
   */
  #isDialable(from: number, to: number): boolean {
    const { relay, isCut } = this.#world
    return relay[to] === 0 || isCut.call(this.#world, from, to) || this.#world.canDial(from, to)
  }

  /**
   * Bounces a message to its sender: after one round trip if the host refuses the connection, otherwise after the dial
   * timeout.
   */
  #bounce(from: MachineNode, node: number, packet: Packet): void {
    const isRefused = node >= 0 && this.#stream.uniform() < CONNECTION_RESET_FRACTION
    const afterMs = isRefused ? 2 * this.#world.latency.delayMs(from.index, node) : DIAL_TIMEOUT_MS
    this.#world.kernel.after(Math.ceil(afterMs), this.#kinds.unreachable, from.index, this.#bounced.put(packet))
  }

  #seal(from: MachineNode, body: Message, ttlMs: number): Signed<Message> {
    const issuedAt = EPOCH_AT + this.#world.kernel.now
    return { from: from.self, issuedAt, expiresAt: issuedAt + ttlMs, body }
  }
}
