import type { GossipSubComponents } from '@chainsafe/libp2p-gossipsub'
import { generateKeyPair } from '@libp2p/crypto/keys'
import type { PeerId } from '@libp2p/interface'
import { peerIdFromPrivateKey } from '@libp2p/peer-id'
import { type Multiaddr, multiaddr } from '@multiformats/multiaddr'
import test from 'ava'
import { PROFILES } from '../profile.ts'
import { createGossip, type GossipOptions, gossipService } from './gossip.ts'
import { SCORE_THRESHOLDS } from './score.ts'

/** What GossipSub calls when a connection opens or closes. */
interface Router {
  addPeer: (peer: PeerId, direction: string, address: Multiaddr) => void
  removePeer: (peer: PeerId) => void
  getScore: (peer: string) => number
}

const newPeer = async (): Promise<PeerId> => peerIdFromPrivateKey(await generateKeyPair('Ed25519'))

/** The score of a peer that connects after 24 others from its address. The service is never started. */
async function scoreAfterCrowd(hasCrowdLeft: boolean): Promise<number> {
  const options = { bans: { isBanned: () => false } } as unknown as GossipOptions
  const logger = { forComponent: () => () => undefined }
  const components = { logger, peerId: await newPeer() } as unknown as GossipSubComponents
  const pubsub = gossipService(PROFILES.public, options.bans, undefined)(components)
  createGossip(pubsub, options)
  const router = pubsub as unknown as Router
  const connect = async (): Promise<PeerId> => {
    const peer = await newPeer()
    router.addPeer(peer, 'inbound', multiaddr('/ip4/203.0.113.7/tcp/4101'))
    return peer
  }
  for (let count = 0; count < 24; count++) {
    const peer = await connect()
    if (hasCrowdLeft) router.removePeer(peer)
  }
  return router.getScore((await connect()).toString())
}

test('only connected peers count against an address that they share', async (t) => {
  t.is(await scoreAfterCrowd(true), 0)
  t.true((await scoreAfterCrowd(false)) < SCORE_THRESHOLDS.graylistThreshold)
})
