/**
 * The encoding of friend invitations. It is as short as possible and avoids look-alike characters, because users read
 * it aloud to each other. It needs no signature: only the node with this peer ID can accept the connection.
 */
import { createHash } from 'node:crypto'
import { multiaddr } from '@multiformats/multiaddr'
import { fromString } from 'uint8arrays/from-string'
import { toString } from 'uint8arrays/to-string'
import type { PeerId } from '../../../protocol/messages/messages.ts'
import { DEFAULT_NETWORK } from '../../../protocol/network/names.ts'
import { SECRET_BYTES } from '../../core/state/secrets-file.ts'
import { InvitationError } from '../invitations/invitation.ts'
import { pastedToken } from '../../core/text/pasted.ts'

/** The content of a friend invitation. */
export interface FriendInvitation {
  network: string
  /** Set for a private network. Without it, the friend could not reach this node. */
  secret?: Uint8Array | undefined
  peer: PeerId
  /** Where the node can be dialled, without its peer id. */
  addrs: string[]
  /** A single-use access key. */
  key: string
}

export const FRIEND_INVITATION_PREFIX = 'swarm-friend-'
const VERSION = 1
/** Like version 1, with the private network's secret after the key. */
const PRIVATE_NETWORK_VERSION = 2
/** The prefix of an Ed25519 peer ID. All nodes have Ed25519 keys. */
const PEER_ID_PREFIX = Uint8Array.of(0x00, 0x24, 0x08, 0x01, 0x12, 0x20)
const PEER_BYTES = 32
/** The length of the access key. */
export const KEY_BYTES = 12
const CHECKSUM_BYTES = 4
const MAX_CHARS = 5000
const EMPTY = Buffer.alloc(0)

export function encodeFriendInvitation(
  { network, secret, peer, addrs, key }: FriendInvitation,
  prefix: string = FRIEND_INVITATION_PREFIX
): string {
  const body = [
    Uint8Array.of(secret === undefined ? VERSION : PRIVATE_NETWORK_VERSION),
    fromString(peer, 'base58btc').subarray(PEER_ID_PREFIX.length),
    fromString(key, 'base64url'),
    ...(secret === undefined ? [] : [secret]),
    // The default network is encoded as an empty name, to save space.
    withLength(fromString(network === DEFAULT_NETWORK ? '' : network)),
    ...addrs.map((address) => withLength(multiaddr(address).bytes))
  ]
  const bytes = Buffer.concat(body)
  return `${prefix}${toString(Buffer.concat([bytes, checksumOf(bytes)]), 'base58btc')}`
}

/** @throws InvitationError */
export function decodeFriendInvitation(text: string, prefix: string = FRIEND_INVITATION_PREFIX): FriendInvitation {
  const encoded = pastedToken(text).replace(new RegExp(prefix, 'i'), '')
  try {
    if (encoded.length > MAX_CHARS) throw new Error('too long')
    const all = Buffer.from(fromString(encoded, 'base58btc'))
    const bytes = all.subarray(0, -CHECKSUM_BYTES)
    const isPrivate = bytes[0] === PRIVATE_NETWORK_VERSION
    if (!checksumOf(bytes).equals(all.subarray(-CHECKSUM_BYTES)) || !(isPrivate || bytes[0] === VERSION))
      throw new Error('mistyped')
    const keyOffset = 1 + PEER_BYTES
    const secretOffset = keyOffset + KEY_BYTES
    const fieldsOffset = isPrivate ? secretOffset + SECRET_BYTES : secretOffset
    const [network = EMPTY, ...addrs] = splitLengthPrefixed(bytes.subarray(fieldsOffset))
    return {
      peer: toString(Buffer.concat([PEER_ID_PREFIX, bytes.subarray(1, keyOffset)]), 'base58btc'),
      key: toString(bytes.subarray(keyOffset, secretOffset), 'base64url'),
      network: network.length === 0 ? DEFAULT_NETWORK : toString(network),
      addrs: addrs.map((address) => multiaddr(address).toString()),
      ...(isPrivate ? { secret: bytes.subarray(secretOffset, fieldsOffset) } : {})
    }
  } catch (cause) {
    const message = 'the invitation is incomplete: copy all of the text that `swarm invite` printed'
    throw new InvitationError(message, { cause })
  }
}

function withLength(bytes: Uint8Array): Uint8Array {
  return Buffer.concat([Uint8Array.of(bytes.length), bytes])
}

function splitLengthPrefixed(bytes: Buffer): Buffer[] {
  const fields: Buffer[] = []
  for (let at = 0; at < bytes.length; at += 1 + (bytes[at] ?? 0))
    fields.push(bytes.subarray(at + 1, at + 1 + (bytes[at] ?? 0)))
  return fields
}

/** A checksum that detects typos. */
function checksumOf(bytes: Uint8Array): Buffer {
  return createHash('sha256').update(bytes).digest().subarray(0, CHECKSUM_BYTES)
}
