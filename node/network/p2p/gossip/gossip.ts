/** Publishes and receives job offers over GossipSub, with per-peer rate limits. */
import { hash, randomBytes } from 'node:crypto'
import {
  type GossipSub,
  type GossipSubComponents,
  gossipsub,
  StrictNoSign,
  TopicValidatorResult
} from '@chainsafe/libp2p-gossipsub'
import type { MetricsRegister } from '@chainsafe/libp2p-gossipsub/metrics'
import type { PeerScore } from '@chainsafe/libp2p-gossipsub/score'
import type { PeerId as Libp2pPeerId } from '@libp2p/interface'
import { type Multiaddr, multiaddr } from '@multiformats/multiaddr'
import { peekEnvelope } from '../../../../protocol/messages/envelope.ts'
import { maxBytesOf } from '../../../../protocol/messages/codec.ts'
import type { PeerId } from '../../../../protocol/messages/messages.ts'
import { RecentMap } from '../../../core/recent-map.ts'
import { isRelayed } from '../addresses.ts'
import type { Bans } from '../peers/bans.ts'
import type { Limiter } from '../limiter.ts'
import type { Verdict } from '../p2p.ts'
import type { Profile } from '../profile.ts'
import { BANNED_SCORE, OFFER_TOPIC_SCORE, SCORE_THRESHOLDS, scoreParams } from './score.ts'

/** How long message ids are remembered. Offers live for 60 s, so an old one is never delivered again. */
const SEEN_MS = 120_000
/** Subscription limit per peer. A node needs at most one topic per GPU class and region that it serves. */
const MAX_TOPICS = 256

/** Creates GossipSub's metrics register. `isSubscribed` tests whether this node subscribes to a topic. */
export type GossipMetrics = (isSubscribed: (topic: string) => boolean) => MetricsRegister

/**
 * The pubsub service. GossipSub's signing is off, because the topic validator verifies the envelope's signature.
 * @param metrics undefined disables GossipSub's metrics
 */
export function gossipService(
  profile: Profile,
  bans: Bans,
  metrics: GossipMetrics | undefined
): (components: GossipSubComponents) => GossipSub {
  let instance: GossipSub | undefined
  const seed = randomBytes(16)
  const digest = (topic: string, data: Uint8Array, salt: Uint8Array = new Uint8Array()): Uint8Array =>
    hash('sha256', Buffer.concat([salt, Buffer.from(`${topic.length}/${topic}/`), data]), 'buffer')
  const create = gossipsub({
    D: 8,
    Dlo: 6,
    Dhi: 12,
    Dscore: 4,
    globalSignaturePolicy: StrictNoSign,
    msgIdFn: (message) => digest(message.topic, message.data).subarray(0, 20),
    // Drops duplicates early. The hash is salted, so that peers cannot craft collisions.
    fastMsgIdFn: (message) =>
      Buffer.from(digest(message.topic, message.data ?? new Uint8Array(), seed)).toString('base64'),
    // Handle a peer's messages in sequence, so that each is charged to its rate limit before the next is admitted.
    awaitRpcHandler: true,
    awaitRpcMessageHandler: true,
    floodPublish: false,
    batchPublish: true,
    fallbackToFloodsub: false,
    doPX: false,
    allowPublishToZeroTopicPeers: true,
    ignoreDuplicatePublishError: true,
    seenTTL: SEEN_MS,
    idontwantMinDataSize: 4096,
    gossipsubIWantFollowupMs: 12_000,
    maxInboundDataLength: 1 << 20,
    maxOutboundBufferSize: 4 << 20,
    maxTopicBytesPerPeer: MAX_TOPICS * 1152,
    decodeRpcLimits: {
      maxSubscriptions: MAX_TOPICS,
      maxMessages: 256,
      maxIhaveMessageIDs: 5000,
      maxIwantMessageIDs: 5000,
      maxIdontwantMessageIDs: 512,
      maxControlMessages: 512,
      maxPeerInfos: 16
    },
    scoreParams: scoreParams(profile, (peer) => (bans.isBanned(peer) ? BANNED_SCORE : 0)),
    scoreThresholds: SCORE_THRESHOLDS,
    ...(metrics === undefined
      ? {}
      : {
          metricsRegister: metrics((topic) => instance?.getTopics().includes(topic) === true),
          metricsTopicStrToLabel: new Map()
        })
  })
  return (components) => {
    instance = create(components)
    return instance
  }
}

/**
 * Private parts of GossipSub that this file uses. The version is pinned, and `createGossip` throws if they are missing.
 */
interface Internals {
  addPeer: (peer: Libp2pPeerId, direction: string, address: Multiaddr) => void
  handleReceivedMessage: (from: Libp2pPeerId, message: { topic: string; data?: Uint8Array }) => Promise<void>
  score: Pick<PeerScore, 'peerStats' | 'removeIP' | 'removePeer'> & { params: { topics: Record<string, unknown> } }
  streamsInbound: Map<string, unknown>
  publish: (
    topic: string,
    data: Uint8Array,
    options: { floodPublish: boolean }
  ) => Promise<{ recipients: Libp2pPeerId[] }>
}

export type Gossip = ReturnType<typeof createGossip>

export interface GossipOptions {
  limiter: Limiter
  bans: Bans
  /** Handles an envelope. Called once for each, however many topics it arrives on. */
  handle: (envelope: Uint8Array, forwarder: PeerId) => Verdict
}

const VALIDATOR_RESULTS: Readonly<Record<Verdict, TopicValidatorResult>> = {
  accept: TopicValidatorResult.Accept,
  ignore: TopicValidatorResult.Ignore,
  reject: TopicValidatorResult.Reject
}

/** Number of remembered verdicts, for envelopes that arrive on several topics. */
const MAX_VERDICTS = 4096
/** Stands in for the address of a relayed connection. */
const NO_ADDRESS = multiaddr('/p2p-circuit')

/** Applies the limits before GossipSub handles a message, and checks envelopes in the topic validators. */
export function createGossip(pubsub: GossipSub, options: GossipOptions) {
  const internals = pubsub as unknown as Internals
  const { limiter, bans } = options
  const handleReceived = internals.handleReceivedMessage?.bind(pubsub)
  const addPeer = internals.addPeer?.bind(pubsub)
  const hasExpectedInternals =
    handleReceived !== undefined && addPeer !== undefined && internals.streamsInbound !== undefined
  if (!hasExpectedInternals || internals.score?.params?.topics === undefined) {
    throw new Error(
      'this version of gossipsub has other internals; node/network/p2p/gossip/gossip.ts was written for 17.1.1'
    )
  }
  const verdicts = new RecentMap<string, Verdict>(MAX_VERDICTS)
  const subscribedTopics = new Set<string>()

  // Rate-limit before GossipSub marks the message as seen, so that a dropped copy can still arrive from another peer.
  internals.handleReceivedMessage = async (from, message) => {
    if (!subscribedTopics.has(message.topic) || !limiter.admit(from.toString())) return
    await handleReceived(from, message)
  }

  // Exempts peers behind one relay from the IP colocation penalty. `libp2p.ts` limits the connections per relay.
  internals.addPeer = (peer, direction, address) => addPeer(peer, direction, isRelayed(address) ? NO_ADDRESS : address)

  // GossipSub would count a peer that has left against its address for another hour. Short-lived nodes behind one NAT,
  // such as a pool's, would then get the remaining ones ignored.
  const { score } = internals
  const removeFromScore = score.removePeer.bind(score)
  score.removePeer = (peer) => {
    for (const ip of score.peerStats.get(peer)?.knownIPs ?? []) score.removeIP(peer, ip)
    removeFromScore(peer)
  }

  const check = (envelope: Uint8Array, from: PeerId): Verdict => {
    if (envelope.length > maxBytesOf('jobOffer') || peekEnvelope(envelope)?.type !== 'jobOffer') return 'reject'
    const id = hash('sha256', envelope, 'base64')
    const cachedVerdict = verdicts.get(id)
    if (cachedVerdict !== undefined) return cachedVerdict
    const verdict = options.handle(envelope, from)
    limiter.checked(from, verdict)
    verdicts.set(id, verdict)
    return verdict
  }

  const listen = (topic: string): void => {
    subscribedTopics.add(topic)
    internals.score.params.topics[topic] = OFFER_TOPIC_SCORE
    pubsub.topicValidators.set(topic, (peer, message) => {
      const from = peer.toString()
      const verdict = check(message.data, from)
      if (verdict === 'reject') bans.strike(from, 'bad gossip')
      return VALIDATOR_RESULTS[verdict]
    })
    pubsub.subscribe(topic)
  }

  return {
    /** Topics that this node is subscribed to. */
    topics: () => [...subscribedTopics],
    /** Whether the peer has an inbound gossip stream. Without one, its gossip is lost until it reconnects. */
    hasStreamFrom: (peer: PeerId) => internals.streamsInbound.has(peer),
    /** Connected peers that are subscribed to a topic. */
    subscribers: (topic: string) => pubsub.getSubscribers(topic).map(String),
    subscribe: (topics: string[]): void => {
      for (const topic of [...subscribedTopics].filter((topic) => !topics.includes(topic))) {
        subscribedTopics.delete(topic)
        pubsub.unsubscribe(topic)
        pubsub.topicValidators.delete(topic)
      }
      for (const topic of topics.filter((topic) => !subscribedTopics.has(topic))) listen(topic)
    },
    publish: async (topics: string[], envelope: Uint8Array): Promise<number> => {
      const reached = new Set<string>()
      for (const topic of topics.filter((topic) => pubsub.getSubscribers(topic).length > 0)) {
        const { recipients } = await internals.publish(topic, envelope, { floodPublish: true })
        for (const peer of recipients) reached.add(peer.toString())
      }
      return reached.size
    }
  }
}
