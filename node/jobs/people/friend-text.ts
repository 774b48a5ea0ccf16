/**
 * The encoding of friend invitations. It is as short as possible and avoids look-alike characters, because users read
 * it aloud to each other. It needs no signature: only the node with this peer ID can accept the connection.
 */
import { createHash } from 'node:crypto'
import { multiaddr } from '@multiformats/multiaddr'
import { fromString } from 'uint8arrays/from-string'
import { toString } from 'uint8arrays/to-string'
import type { PeerId } from '../../../protocol/messages/messages.ts'
import { bytesOfId, ID_BYTES, idOfBytes, type NetworkId } from '../../../protocol/network/members/records.ts'
import { DEFAULT_NETWORK } from '../../../protocol/network/names.ts'
import { SECRET_BYTES } from '../../core/state/secrets-file.ts'
import { InvitationError } from '../invitations/invitation.ts'
import { pastedToken } from '../../core/text/pasted.ts'

/** The content of a friend invitation. */
export interface FriendInvitation {
  network: string
  /** Set for a private network. Without it, the friend could not reach this node. */
  secret?: Uint8Array | undefined
  /** Set for a managed network, whose secret is then left out. Only a join token has a ticket. */
  managed?: { id: NetworkId; ticket?: Uint8Array } | undefined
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
/** Like version 1, with the managed network's ID, the length of the ticket, and the ticket after the key. */
const MANAGED_NETWORK_VERSION = 3
const TICKET_LENGTH_BYTES = 2
/** The prefix of an Ed25519 peer ID. All nodes have Ed25519 keys. */
const PEER_ID_PREFIX = Uint8Array.of(0x00, 0x24, 0x08, 0x01, 0x12, 0x20)
const PEER_BYTES = 32
/** The length of the access key. */
export const KEY_BYTES = 12
const CHECKSUM_BYTES = 4
const MAX_CHARS = 5000
const EMPTY = Buffer.alloc(0)

export function encodeFriendInvitation(
  { network, peer, addrs, key, ...access }: FriendInvitation,
  prefix: string = FRIEND_INVITATION_PREFIX
): string {
  const { version, accessBytes } = encodeAccess(access)
  const body = [
    Uint8Array.of(version),
    fromString(peer, 'base58btc').subarray(PEER_ID_PREFIX.length),
    fromString(key, 'base64url'),
    accessBytes,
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
    if (!checksumOf(bytes).equals(all.subarray(-CHECKSUM_BYTES))) throw new Error('mistyped')
    const keyOffset = 1 + PEER_BYTES
    const accessOffset = keyOffset + KEY_BYTES
    const { rest, ...access } = decodeAccess(bytes[0], bytes.subarray(accessOffset))
    const [network = EMPTY, ...addrs] = splitLengthPrefixed(rest)
    return {
      peer: toString(Buffer.concat([PEER_ID_PREFIX, bytes.subarray(1, keyOffset)]), 'base58btc'),
      key: toString(bytes.subarray(keyOffset, accessOffset), 'base64url'),
      network: network.length === 0 ? DEFAULT_NETWORK : toString(network),
      addrs: addrs.map((address) => multiaddr(address).toString()),
      ...access
    }
  } catch (cause) {
    const message = 'the invitation is incomplete: copy all of the text that `swarm invite` printed'
    throw new InvitationError(message, { cause })
  }
}

export function membersOnly(network: string): InvitationError {
  return new InvitationError(
    `only members of the managed network ${network} can be friends there, and this node is none: ask an admin to run \`swarm network invite NAME\`, and join with that invitation first`
  )
}

type Access = Pick<FriendInvitation, 'secret' | 'managed'>

function encodeAccess({ secret, managed }: Access): { version: number; accessBytes: Uint8Array } {
  if (managed === undefined)
    return { version: secret === undefined ? VERSION : PRIVATE_NETWORK_VERSION, accessBytes: secret ?? EMPTY }
  const { id, ticket = EMPTY } = managed
  const length = Buffer.alloc(TICKET_LENGTH_BYTES)
  length.writeUInt16BE(ticket.length)
  return { version: MANAGED_NETWORK_VERSION, accessBytes: Buffer.concat([bytesOfId(id), length, ticket]) }
}

function decodeAccess(version: number | undefined, bytes: Buffer): Access & { rest: Buffer } {
  if (version === VERSION) return { rest: bytes }
  if (version === PRIVATE_NETWORK_VERSION)
    return { secret: bytes.subarray(0, SECRET_BYTES), rest: bytes.subarray(SECRET_BYTES) }
  if (version !== MANAGED_NETWORK_VERSION) throw new Error('unknown version')
  const id = idOfBytes(bytes.subarray(0, ID_BYTES))
  const ticketOffset = ID_BYTES + TICKET_LENGTH_BYTES
  const ticket = bytes.subarray(ticketOffset, ticketOffset + bytes.readUInt16BE(ID_BYTES))
  return { managed: { id, ...(ticket.length > 0 && { ticket }) }, rest: bytes.subarray(ticketOffset + ticket.length) }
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
