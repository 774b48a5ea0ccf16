/**
 * Invitations to a private network: `swarm://join/lab#…`. The fragment encodes, in base58, the secret, a checksum, and
 * as many member addresses as fit. It is kept short, so that its QR code fits in a terminal. An invitation to a managed
 * network, `swarm://member/lab#…`, has the network's ID and the seed of a single-use key in place of the secret.
 */
import { createHash } from 'node:crypto'
import { multiaddr } from '@multiformats/multiaddr'
import { fromString } from 'uint8arrays/from-string'
import { toString } from 'uint8arrays/to-string'
import { checkPrivateNetworkName, type ClosedNetwork, NetworkError, NetworkErrorCode } from './networks.ts'
import { SECRET_BYTES } from '../state/secrets-file.ts'
import { pastedToken } from '../text/pasted.ts'
import { usesWebSocket } from '../text/websocket-address.ts'

/** A decoded invitation: the network's name and addresses, and its secret, or its ID and a seed. */
export interface NetworkInvitation extends ClosedNetwork {
  name: string
}

export const NETWORK_INVITATION_PREFIX = 'swarm://join/'
export const MEMBER_INVITATION_PREFIX = 'swarm://member/'
/** The ID takes the rest of a secret's place. */
export const INVITATION_SEED_BYTES = 16
export const MAX_INVITATION_CHARS = 100
/**
 * The longest invitation that is parsed. It allows for a WebSocket address, whose hostname can have 253 characters.
 */
const MAX_READ_CHARS = 500
const MAX_ADDRESSES = 3
const CHECKSUM_BYTES = 2

/**
 * Encodes an invitation. Drops trailing TCP addresses if it would be too long: with a 32-character name, none fit. One
 * WebSocket address is always included, whatever its length.
 */
export function encodeNetworkInvitation({ name, addresses, ...network }: NetworkInvitation): string {
  const prefix = network.secret === undefined ? MEMBER_INVITATION_PREFIX : NETWORK_INVITATION_PREFIX
  const { id = '', credential: { seed = Buffer.alloc(0) } = {} } = network
  const secret = network.secret ?? Buffer.concat([seed, Buffer.from(id, 'hex')])
  const textWith = (chosen: string[]): string => {
    const addressBytes = chosen.map((address) => multiaddr(address).bytes)
    const body = Buffer.concat([secret, checksumOf(name, Buffer.concat([secret, ...addressBytes])), ...addressBytes])
    return `${prefix}${name}#${toString(body, 'base58btc')}`
  }
  const tcp = addresses.filter((address) => !usesWebSocket(address)).slice(0, MAX_ADDRESSES)
  // After an upgrade, members announce the ID only from their next start.
  const minAddresses = network.secret === undefined ? 1 : 0
  while (tcp.length > minAddresses && textWith(tcp).length > MAX_INVITATION_CHARS) tcp.pop()
  return textWith([...tcp, ...addresses.filter(usesWebSocket).slice(0, 1)])
}

/** @throws NetworkError */
export function decodeNetworkInvitation(text: string): NetworkInvitation {
  const token = pastedToken(text).replace('%23', '#')
  const [, name = '', encoded = ''] = /^swarm:\/\/(?:join|member)\/([^#]*)#(\w+)$/i.exec(token) ?? []
  const isForMember = token.toLowerCase().startsWith(MEMBER_INVITATION_PREFIX)
  const bytes = decodeBase58(encoded)
  const secret = bytes.subarray(0, SECRET_BYTES)
  const addressBytes = bytes.subarray(SECRET_BYTES + CHECKSUM_BYTES)
  const checksum = bytes.subarray(SECRET_BYTES, SECRET_BYTES + CHECKSUM_BYTES)
  if (secret.length < SECRET_BYTES || !checksumOf(name, Buffer.concat([secret, addressBytes])).equals(checksum))
    throw new NetworkError(
      NetworkErrorCode.text,
      `the invitation is incomplete: copy all of the text that \`swarm network${isForMember ? ' invite' : ''}\` prints on a node of that network, and put it in quotes`
    )
  checkPrivateNetworkName(name)
  const addresses = addressesIn(addressBytes)
  if (!isForMember) return { name, secret, addresses }
  const seed = secret.subarray(0, INVITATION_SEED_BYTES)
  return { name, id: secret.subarray(INVITATION_SEED_BYTES).toString('hex'), credential: { seed }, addresses }
}

function decodeBase58(encoded: string): Buffer {
  try {
    return encoded.length > MAX_READ_CHARS ? Buffer.alloc(0) : Buffer.from(fromString(encoded, 'base58btc'))
  } catch {
    return Buffer.alloc(0)
  }
}

/**
 * Concatenated multiaddrs form a valid multiaddr. They can be split again, because each of ours ends with its port or
 * with /ws.
 */
function addressesIn(bytes: Uint8Array): string[] {
  if (bytes.length === 0) return []
  return (
    multiaddr(bytes)
      .toString()
      .match(/.+?\/tcp\/\d+(?:(?:\/tls)?\/ws)?/g) ?? []
  )
}

function checksumOf(name: string, bytes: Uint8Array): Buffer {
  return createHash('sha256').update(name).update('#').update(bytes).digest().subarray(0, CHECKSUM_BYTES)
}
