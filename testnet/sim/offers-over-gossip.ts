/**
 * Publishes the state machines' job offers through the GossipSub model, instead of the default `TreePubSub` latency
 * model.
 */
import { MAX_TOPICS } from './gossip/overlay.ts'
import type { GossipPart } from './gossip/part.ts'
import type { OnGossip, PubSub } from './machines/pubsub.ts'

/** The number of model topics (slots) that offers share. The other two topics are reserved for the workload. */
const SLOTS = MAX_TOPICS - 2
/** The number of recent publications whose receivers are tracked. An offer lives for a minute. */
const MAX_TRACKED_PUBLICATIONS = 4_096

/** One publication, which may span several topics, and the nodes that have received it. */
interface Publication {
  token: number
  topics: readonly string[]
  receivers: Set<number>
}

/**
 * There is one offer topic per combination of GPU class and region, which is more than the model supports. So several
 * offer topics share one model topic (a slot). A node subscribed to a different offer topic in the same slot forwards
 * an offer without receiving it. This adds copies that the real network would not send, but loses no offers.
 */
export class GossipOffers implements PubSub {
  #gossip: GossipPart
  #slots = new Map<string, string>()
  #subscriptions = new Map<number, ReadonlySet<string>>()
  #publications = new Map<number, Publication>()
  #nextPayloadId = 0

  /** @param gossip the gossip component, already started */
  constructor(gossip: GossipPart, onOffer: OnGossip) {
    this.#gossip = gossip
    gossip.onMessage = (node, _topic, payload) => {
      const publication = this.#publications.get(payload)
      if (publication === undefined || publication.receivers.has(node)) return
      const subscribedTopics = this.#subscriptions.get(node)
      if (subscribedTopics === undefined || !publication.topics.some((topic) => subscribedTopics.has(topic))) return
      publication.receivers.add(node)
      onOffer(node, publication.token)
    }
  }

  subscribe(node: number, topics: readonly string[]): void {
    const slots = new Set(topics.map((topic) => this.#slot(topic)))
    for (const slot of this.#slotsOf(node)) if (!slots.has(slot)) this.#gossip.unsubscribe(node, slot)
    for (const slot of slots) this.#gossip.subscribe(node, slot)
    this.#subscriptions.set(node, new Set(topics))
  }

  unsubscribe(node: number): void {
    for (const slot of this.#slotsOf(node)) this.#gossip.unsubscribe(node, slot)
    this.#subscriptions.delete(node)
  }

  publish(from: number, topics: readonly string[], bytes: number, token: number): void {
    const payload = this.#nextPayloadId++ & 0x3fffffff
    this.#publications.set(payload, { token, topics, receivers: new Set([from]) })
    if (this.#publications.size > MAX_TRACKED_PUBLICATIONS) {
      for (const oldest of this.#publications.keys()) {
        this.#publications.delete(oldest)
        break
      }
    }
    for (const slot of new Set(topics.map((topic) => this.#slot(topic))))
      this.#gossip.publish(from, slot, bytes, payload)
  }

  neighbors(node: number, topics: readonly string[]): number[] {
    const { peer, maxLinks, degree } = this.#gossip.model.overlay
    const connected = peer.subarray(node * maxLinks, node * maxLinks + (degree[node] as number))
    return [...connected].filter((other) => topics.some((topic) => this.#subscriptions.get(other)?.has(topic)))
  }

  #slotsOf(node: number): Set<string> {
    return new Set([...(this.#subscriptions.get(node) ?? [])].map((topic) => this.#slot(topic)))
  }

  #slot(topic: string): string {
    const slot = this.#slots.get(topic) ?? `offers ${this.#slots.size % SLOTS}`
    this.#slots.set(topic, slot)
    return slot
  }
}
