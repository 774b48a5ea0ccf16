/** Connects to subscribers of the offer topics that this node subscribes or publishes to. */
import { peerIdFromString } from '@libp2p/peer-id'
import { keyOfTopic, offerTopics } from '../../../../protocol/advert/keys.ts'
import { NO_REQUIREMENTS, type PeerId } from '../../../../protocol/messages/messages.ts'
import type { Gossip } from './gossip.ts'
import type { SwarmLibp2p } from '../swarm-libp2p.ts'

/** Below this number of connected subscribers (GossipSub's Dlo), more are dialed. */
const MIN_SUBSCRIBERS = 6
const TOPICS_PER_ROUND = 4
const DIALS_PER_ROUND = 6
/** Short, because a provider behind NAT receives offers only from peers that it has dialed. */
const FIRST_PAUSE_MS = 3000
/** The maximum backoff. The interval doubles after each round without a new connection. */
const MAX_PAUSE_MS = 600_000
const ROUND_MS = 10_000
/** The topics that a requester-only node publishes to. Gossip delivers its offers only if it has subscribed peers. */
const REQUESTER_TOPICS = offerTopics(NO_REQUIREMENTS)

/**
 * GossipSub does no peer discovery, and in a large network a topic's few subscribers rarely connect by chance. So they
 * are discovered through their adverts in the DHT.
 */
export function createTopicPeering(
  node: SwarmLibp2p,
  gossip: Gossip,
  providersUnder: (key: string, signal: AbortSignal) => Promise<PeerId[]>
) {
  const stopped = new AbortController()
  let timer: NodeJS.Timeout | undefined
  let pauseMs = FIRST_PAUSE_MS
  let running: Promise<void> = Promise.resolve()

  /** Returns the number of new connections. */
  const round = async (): Promise<number> => {
    const subscribedTopics = gossip.topics()
    const underConnected = (subscribedTopics.length > 0 ? subscribedTopics : REQUESTER_TOPICS).filter(
      (topic) => gossip.subscribers(topic).length < MIN_SUBSCRIBERS
    )
    const signal = AbortSignal.any([stopped.signal, AbortSignal.timeout(ROUND_MS)])
    const keys = underConnected.slice(0, TOPICS_PER_ROUND).map(keyOfTopic)
    const found = await Promise.all(keys.map((key) => providersUnder(key, signal)))
    const connected = new Set([node.peerId.toString(), ...node.getPeers().map(String)])
    const targets = [...new Set(found.flat())].filter((peer) => !connected.has(peer)).slice(0, DIALS_PER_ROUND)
    const dials = await Promise.allSettled(targets.map((peer) => node.dial(peerIdFromString(peer), { signal })))
    return dials.filter(({ status }) => status === 'fulfilled').length
  }
  const schedule = (): void => {
    clearTimeout(timer)
    if (stopped.signal.aborted) return
    timer = setTimeout(() => {
      running = round()
        .catch(() => 0)
        .then((newConnections) => {
          pauseMs = newConnections > 0 ? FIRST_PAUSE_MS : Math.min(MAX_PAUSE_MS, pauseMs * 2)
          schedule()
        })
    }, pauseMs)
    timer.unref()
  }

  return {
    /** Looks for subscribers soon, because the node has started or its topics have changed. */
    wake: (): void => {
      pauseMs = FIRST_PAUSE_MS
      schedule()
    },
    stop: async (): Promise<void> => {
      stopped.abort(new Error('this node is stopping'))
      clearTimeout(timer)
      await running
    }
  }
}
