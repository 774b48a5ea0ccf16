/** The cryptography of managed networks, which `protocol/network/members/` takes as arguments. */
import { hash } from 'node:crypto'
import type { Verify } from '../../../protocol/messages/envelope.ts'
import type { PeerId } from '../../../protocol/messages/messages.ts'
import type { Proof } from '../../../protocol/network/members/access.ts'
import { type NetworkId, networkIdOf, type NetworkKeys, passBytes } from '../../../protocol/network/members/records.ts'
import type { OwnCredential } from '../../core/networks/networks.ts'
import { createIdentity, type Identity } from '../p2p/identity.ts'

const NO_BYTES = new Uint8Array()

function sha256(data: Uint8Array): Uint8Array {
  return hash('sha256', data, 'buffer')
}

export function networkKeysOf(id: NetworkId, verify: Verify): NetworkKeys {
  return { id, hash: sha256, verify }
}

/** The signing key of an invitation, a ticket or a recovery key. Its seed may have any length. */
export function keyOfSeed(seed: Uint8Array): Identity {
  return createIdentity(sha256(Buffer.concat([Buffer.from('swarm/member-key/1/'), seed])))
}

export function idOfRecoveryKey({ peer }: Identity): NetworkId {
  return networkIdOf(sha256, peer)
}

/** What this node shows in handshakes while it is no member. */
export function proofOf(id: NetworkId, self: PeerId, { seed, ticket }: OwnCredential = {}): Proof {
  const key = seed && keyOfSeed(seed)
  return {
    ticket: ticket ?? NO_BYTES,
    invitation: ticket === undefined ? (key?.peer ?? '') : '',
    pass: key?.sign(passBytes(id, self)) ?? NO_BYTES
  }
}
