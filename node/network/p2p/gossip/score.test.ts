import { createPeerScoreParams, createTopicScoreParams, PeerScore } from '@chainsafe/libp2p-gossipsub/score'
import type { ComponentLogger } from '@libp2p/interface'
import test from 'ava'
import { PROFILES } from '../profile.ts'
import { BANNED_SCORE, OFFER_TOPIC_SCORE, SCORE_THRESHOLDS, scoreParams } from './score.ts'

const topic = '/swarm/1/offers/a100/any'
const logger = {
  forComponent: () => Object.assign(() => undefined, { error: () => undefined })
} as unknown as ComponentLogger

/** GossipSub's own `PeerScore` with this node's parameters. `seconds` applies its decay, once for each second. */
function scorer(appScore = 0) {
  const params = createPeerScoreParams(scoreParams(PROFILES.public, () => appScore))
  params.topics[topic] = createTopicScoreParams(OFFER_TOPIC_SCORE)
  const scorer = new PeerScore(params, null, logger, { scoreCacheValidityMs: 0 })
  let ids = 0
  return {
    join: (peer: string, ip?: string) => {
      scorer.addPeer(peer)
      if (ip !== undefined) scorer.addIP(peer, ip)
      scorer.graft(peer, topic)
    },
    deliver: (peer: string, count: number) => {
      for (let i = 0; i < count; i++) {
        scorer.validateMessage(`m${++ids}`)
        scorer.deliverMessage(peer, `m${ids}`, topic)
      }
    },
    invalid: (peer: string, count: number) => {
      for (let i = 0; i < count; i++) scorer.rejectInvalidMessage(peer, topic)
    },
    seconds: (count: number) => {
      for (let i = 0; i < count; i++) scorer.refreshScores()
    },
    score: (peer: string) => scorer.score(peer)
  }
}

test('a peer is graylisted after three invalid messages, however good it was, and not after two', (t) => {
  const { join, deliver, invalid, score } = scorer()
  join('p')
  deliver('p', 1000)
  t.is(score('p'), 30, 'capped')
  invalid('p', 2)
  t.true(score('p') < 0 && score('p') > SCORE_THRESHOLDS.graylistThreshold)
  invalid('p', 1)
  t.true(score('p') <= SCORE_THRESHOLDS.graylistThreshold, String(score('p')))
})

test('invalid messages are forgotten within an hour, but not after a minute', (t) => {
  const { join, invalid, seconds, score } = scorer()
  join('p')
  invalid('p', 3)
  seconds(60)
  t.true(score('p') < SCORE_THRESHOLDS.publishThreshold)
  seconds(3540)
  t.true(score('p') > -1, String(score('p')))
})

test('a peer that delivers messages scores above a silent one, and silence is not punished', (t) => {
  const { join, deliver, seconds, score } = scorer()
  join('silent')
  join('honest')
  deliver('honest', 3)
  seconds(5)
  t.true(score('honest') > score('silent'))
  t.true(score('silent') >= 0)
  seconds(600)
  t.true(score('honest') >= 0)
})

test('a banned peer stays graylisted, however good it was', (t) => {
  const { join, deliver, score } = scorer(BANNED_SCORE)
  join('p')
  deliver('p', 1000)
  t.true(score('p') <= SCORE_THRESHOLDS.graylistThreshold)
})

test('sharing an address only counts if it is public', (t) => {
  const params = scoreParams(PROFILES.public, () => 0)
  for (const ip of ['127.0.0.1', '10.1.2.3', '192.168.1.1', 'fd00::1']) {
    t.true(params.IPColocationFactorWhitelist?.has(ip), ip)
  }
  t.false(params.IPColocationFactorWhitelist?.has('8.8.8.8'))
  const testnet = scoreParams(PROFILES.testnet, () => 0)
  t.is(testnet.IPColocationFactorWeight, 0)
  t.true(testnet.IPColocationFactorWhitelist?.has('8.8.8.8'), 'no address is looked up for a penalty of 0')
})

test('eight nodes behind one address are as good as others, and a crowd behind one is graylisted', (t) => {
  const { join, score } = scorer()
  const behind = (ip: string, count: number) => {
    const peers = Array.from({ length: count }, (_, i) => `${ip}/${i}`)
    for (const peer of peers) join(peer, ip)
    return peers.map(score)
  }
  t.true(behind('203.0.113.7', 8).every((one) => one >= 0))
  t.true(behind('203.0.113.8', 24).every((one) => one < SCORE_THRESHOLDS.graylistThreshold))
})
