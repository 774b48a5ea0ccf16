/**
 * The text with which a friend joins: as short as it can be, because people read it to each other, and without characters that
 * look alike. It needs no signature: only the node with this peer id can answer at the other end.
 */
import { createHash } from 'node:crypto'
import { multiaddr } from '@multiformats/multiaddr'
import { fromString } from 'uint8arrays/from-string'
import { toString } from 'uint8arrays/to-string'
import type { PeerId } from '../../../protocol/messages/messages.ts'
import { DEFAULT_NETWORK } from '../../../protocol/network/names.ts'
import { SECRET_BYTES } from '../../core/disk/secrets-file.ts'
import { InvitationError } from '../invitations/invitation.ts'
import { pastedToken } from '../../core/text/pasted.ts'

/** What the text says. */
export interface FriendInvitation {
  network: string
  /** If that network is closed. Without it, the friend could not reach this node. */
  secret?: Uint8Array | undefined
  peer: PeerId
  /** Where the node can be dialled, without its peer id. */
  addrs: string[]
  /** Lets the holder in, once. */
  key: string
}

export const FRIEND_BEGINNING = 'swarm-friend-'
const VERSION = 1
/** As version 1, with the secret of a closed network behind the key. */
const CLOSED_VERSION = 2
/** An Ed25519 key as a peer id begins with these bytes. All nodes have such keys. */
const PEER_BEGINNING = Uint8Array.of(0x00, 0x24, 0x08, 0x01, 0x12, 0x20)
const PEER_BYTES = 32
/** Of the key in a text. */
export const KEY_BYTES = 12
const SUM_BYTES = 4
const MAX_CHARS = 5000
const EMPTY = Buffer.alloc(0)

export function writeFriendText(
  { network, secret, peer, addrs, key }: FriendInvitation,
  beginning: string = FRIEND_BEGINNING
): string {
  const body = [
    Uint8Array.of(secret === undefined ? VERSION : CLOSED_VERSION),
    fromString(peer, 'base58btc').subarray(PEER_BEGINNING.length),
    fromString(key, 'base64url'),
    ...(secret === undefined ? [] : [secret]),
    // The usual name takes no room in the text.
    withLength(fromString(network === DEFAULT_NETWORK ? '' : network)),
    ...addrs.map((address) => withLength(multiaddr(address).bytes))
  ]
  const bytes = Buffer.concat(body)
  return `${beginning}${toString(Buffer.concat([bytes, sumOf(bytes)]), 'base58btc')}`
}

/** @throws InvitationError */
export function readFriendText(text: string, beginning: string = FRIEND_BEGINNING): FriendInvitation {
  const word = pastedToken(text).replace(new RegExp(beginning, 'i'), '')
  try {
    if (word.length > MAX_CHARS) throw new Error('too long')
    const all = Buffer.from(fromString(word, 'base58btc'))
    const bytes = all.subarray(0, -SUM_BYTES)
    const isClosed = bytes[0] === CLOSED_VERSION
    if (!sumOf(bytes).equals(all.subarray(-SUM_BYTES)) || !(isClosed || bytes[0] === VERSION))
      throw new Error('mistyped')
    const keyAt = 1 + PEER_BYTES
    const secretAt = keyAt + KEY_BYTES
    const partsAt = isClosed ? secretAt + SECRET_BYTES : secretAt
    const [network = EMPTY, ...addrs] = parts(bytes.subarray(partsAt))
    return {
      peer: toString(Buffer.concat([PEER_BEGINNING, bytes.subarray(1, keyAt)]), 'base58btc'),
      key: toString(bytes.subarray(keyAt, secretAt), 'base64url'),
      network: network.length === 0 ? DEFAULT_NETWORK : toString(network),
      addrs: addrs.map((address) => multiaddr(address).toString()),
      ...(isClosed ? { secret: bytes.subarray(secretAt, partsAt) } : {})
    }
  } catch (cause) {
    const message = 'the invitation is incomplete: copy all of the text that `swarm invite` printed'
    throw new InvitationError(message, { cause })
  }
}

function withLength(bytes: Uint8Array): Uint8Array {
  return Buffer.concat([Uint8Array.of(bytes.length), bytes])
}

function parts(bytes: Buffer): Buffer[] {
  const found: Buffer[] = []
  for (let at = 0; at < bytes.length; at += 1 + (bytes[at] ?? 0))
    found.push(bytes.subarray(at + 1, at + 1 + (bytes[at] ?? 0)))
  return found
}

/** Notices a mistyped letter. */
function sumOf(bytes: Uint8Array): Buffer {
  return createHash('sha256').update(bytes).digest().subarray(0, SUM_BYTES)
}
