/**
 * The parameters of GossipSub's peer scores. The defaults hardly punish invalid messages, and only score topics that
 * are listed.
 */
import type { PeerScoreParams, PeerScoreThresholds, TopicScoreParams } from '@chainsafe/libp2p-gossipsub/score'
import type { PeerId } from '../../../../protocol/messages/messages.ts'
import { ipKind } from '../../ip-kinds.ts'
import type { Profile } from '../profile.ts'

/** Counters below this value become zero. */
const DECAY_TO_ZERO = 0.01

/** The per-second decay factor that takes a counter to zero in `seconds`. */
function decayOver(seconds: number): number {
  return DECAY_TO_ZERO ** (1 / seconds)
}

/**
 * Below -100 a peer gets no gossip, below -200 no published messages, and below -400 nothing that it sends is accepted.
 */
export const SCORE_THRESHOLDS: PeerScoreThresholds = {
  gossipThreshold: -100,
  publishThreshold: -200,
  graylistThreshold: -400,
  acceptPXThreshold: 50,
  opportunisticGraftThreshold: 2
}

/**
 * The score of one offer topic. Time in the mesh gives at most 10 points and first deliveries at most 40. Offers are
 * too rare to judge a peer by those that it did not deliver (P3 is off). Invalid messages cost 50 times their squared
 * number, so three of them lead to the graylist.
 */
export const OFFER_TOPIC_SCORE: TopicScoreParams = {
  topicWeight: 1,
  timeInMeshWeight: 0.0333,
  timeInMeshQuantum: 12_000,
  timeInMeshCap: 300,
  firstMessageDeliveriesWeight: 0.8,
  firstMessageDeliveriesDecay: decayOver(300),
  firstMessageDeliveriesCap: 50,
  meshMessageDeliveriesWeight: 0,
  meshMessageDeliveriesDecay: 0.5,
  meshMessageDeliveriesCap: 100,
  meshMessageDeliveriesThreshold: 20,
  meshMessageDeliveriesWindow: 12_000,
  meshMessageDeliveriesActivation: 60_000,
  meshFailurePenaltyWeight: 0,
  meshFailurePenaltyDecay: 0.5,
  invalidMessageDeliveriesWeight: -50,
  invalidMessageDeliveriesDecay: decayOver(3600)
}

/** The score of a banned peer: a little below the graylist threshold, so that nothing else makes up for it. */
export const BANNED_SCORE = -500

/** Exempts non-public addresses from the IP colocation penalty, because honest peers often share them. */
class SharedAddresses extends Set<string> {
  override has(ip: string): boolean {
    return ipKind(ip) !== 'public'
  }
}

/** A cheap whitelist for when the colocation penalty is off. GossipSub queries it for every peer on every heartbeat. */
class AllAddresses extends Set<string> {
  override has(): boolean {
    return true
  }
}

/** `appScore` is this node's own part of the score, with weight 1: 0, or `BANNED_SCORE` for banned peers. */
export function scoreParams(profile: Profile, appScore: (peer: PeerId) => number): Partial<PeerScoreParams> {
  return {
    topicScoreCap: 30,
    appSpecificScore: appScore,
    appSpecificWeight: 1,
    IPColocationFactorWeight: profile.colocationWeight,
    IPColocationFactorThreshold: profile.colocationThreshold,
    IPColocationFactorWhitelist: profile.colocationWeight === 0 ? new AllAddresses() : new SharedAddresses(),
    behaviourPenaltyWeight: -10,
    behaviourPenaltyThreshold: 6,
    behaviourPenaltyDecay: decayOver(600),
    decayInterval: 1000,
    decayToZero: DECAY_TO_ZERO,
    retainScore: 3_600_000
  }
}
