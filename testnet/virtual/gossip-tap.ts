/** Publishes job offers over real GossipSub. Reports every copy that arrives at a node, and each first delivery. */
import { hash } from 'node:crypto'
import type { PeerId as Libp2pPeerId } from '@libp2p/interface'
import { sealEnvelope } from '../../protocol/messages/envelope.ts'
import { NO_REQUIREMENTS, type JobOffer, type Requirements } from '../../protocol/messages/messages.ts'
import { NETWORK, type VirtualNode } from './network.ts'

/** All offers go to this topic, which is one of Swarm's real offer topics. */
const TOPIC = '/swarm/1/offers/cpu/any'

const needs: Requirements = { ...NO_REQUIREMENTS, cpus: 1 }

/** Private parts of the installed GossipSub that are used here. */
interface Internals {
  handleReceivedMessage: (from: Libp2pPeerId, message: { topic: string; data?: Uint8Array }) => Promise<void>
  mesh: Map<string, Set<string>>
  publish: (topic: string, data: Uint8Array, options: { floodPublish: boolean }) => Promise<unknown>
}

/** Options and callbacks. `id` is the hash of a message's envelope. */
export interface GossipTapOptions {
  onCopy: (node: VirtualNode, id: string) => void
  onFirst: (node: VirtualNode, id: string) => void
  /** The approximate total size of an envelope. */
  sizeBytes: number
  /** Whether a publisher sends to all connected subscribers. */
  floodPublish: boolean
}

/** Watches the GossipSub of any number of nodes. */
export class GossipTap {
  #options: GossipTapOptions
  #offerCount = 0

  constructor(options: GossipTapOptions) {
    this.#options = options
  }

  /** Watches a node. Call it before the node starts. */
  watch(node: VirtualNode): void {
    const internals = internalsOf(node)
    const handle = internals.handleReceivedMessage
    internals.handleReceivedMessage = async (from, message) => {
      this.#options.onCopy(node, idOf(message.data ?? new Uint8Array()))
      await handle(from, message)
    }
    node.p2p.onEnvelope((envelope, _from, via) => {
      if (via === 'gossip') this.#options.onFirst(node, idOf(envelope))
      return 'accept'
    })
  }

  /** Subscribes a node, which must have started. */
  listen({ p2p }: VirtualNode): void {
    p2p.subscribe([TOPIC])
  }

  /** Number of peers in a node's mesh. */
  meshSizeOf(node: VirtualNode): number {
    return internalsOf(node).mesh.get(TOPIC)?.size ?? 0
  }

  /** Publishes one offer. `onId` is called with its id before it is sent. */
  async publish(node: VirtualNode, onId: (id: string) => void): Promise<void> {
    const envelope = this.#createOffer(node)
    onId(idOf(envelope))
    await internalsOf(node).publish(TOPIC, envelope, { floodPublish: this.#options.floodPublish })
  }

  /** Creates a signed offer, padded to `sizeBytes`. `place` is the node's index. */
  #createOffer({ keys, place }: VirtualNode): Uint8Array {
    const job = `${String(place).padStart(4, '0')}${String(this.#offerCount++).padStart(6, '0')}`
    const issuedAt = Date.now()
    const sealWithPadding = (padding: number): Uint8Array => {
      const name = `${job}${'x'.repeat(padding)}`
      const body: JobOffer = { type: 'jobOffer', job, attempt: 1, name, needs, addrs: [], trace: 't', oneIn: 0 }
      const envelope = { from: keys.peer, issuedAt, expiresAt: issuedAt + 60_000, body }
      return sealEnvelope(envelope, { network: NETWORK, sign: keys.sign })
    }
    return sealWithPadding(Math.max(0, this.#options.sizeBytes - sealWithPadding(0).length))
  }
}

function idOf(envelope: Uint8Array): string {
  return hash('sha256', envelope, 'base64')
}

function internalsOf({ libp2p }: VirtualNode): Internals {
  return libp2p.services.pubsub as unknown as Internals
}
