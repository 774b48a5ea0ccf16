/**
 * The text that lets others into a closed network: `swarm://join/lab#…`. Behind the name follow, in base58, the secret, a sum that
 * notices mistyped letters, and addresses of members as far as there is room. It is short, so that its QR code fits a terminal.
 */
import { createHash } from 'node:crypto'
import { multiaddr } from '@multiformats/multiaddr'
import { fromString } from 'uint8arrays/from-string'
import { toString } from 'uint8arrays/to-string'
import { checkClosedName, type ClosedNetwork, NetworkError, NetworkErrorCode } from './networks.ts'
import { SECRET_BYTES } from '../disk/secrets-file.ts'
import { pastedToken } from '../text/pasted.ts'
import { usesWebSocket } from '../text/websocket-address.ts'

/** Who begins a network: its name, and what takes others in. */
export interface NetworkInvitation extends ClosedNetwork {
  name: string
}

export const NETWORK_BEGINNING = 'swarm://join/'
export const MAX_TEXT_CHARS = 100
/** With a WebSocket address, whose name can have 253 characters. Version 0.3.0 reads only `MAX_TEXT_CHARS`. */
const MAX_READ_CHARS = 500
const MAX_ADDRESSES = 3
const SUM_BYTES = 2

/**
 * Leaves out the last TCP addresses if the text would get too long. A name of 32 characters leaves room for none. One
 * WebSocket address is added whatever its length.
 */
export function writeNetworkText({ name, secret, addresses }: NetworkInvitation): string {
  const textWith = (chosen: string[]): string => {
    const addressBytes = chosen.map((address) => multiaddr(address).bytes)
    const body = Buffer.concat([secret, sumOf(name, Buffer.concat([secret, ...addressBytes])), ...addressBytes])
    return `${NETWORK_BEGINNING}${name}#${toString(body, 'base58btc')}`
  }
  const tcp = addresses.filter((address) => !usesWebSocket(address)).slice(0, MAX_ADDRESSES)
  while (tcp.length > 0 && textWith(tcp).length > MAX_TEXT_CHARS) tcp.pop()
  return textWith([...tcp, ...addresses.filter(usesWebSocket).slice(0, 1)])
}

/** @throws NetworkError */
export function readNetworkText(text: string): NetworkInvitation {
  const [, name = '', word = ''] = /^swarm:\/\/join\/([^#]*)#(\w+)$/i.exec(pastedToken(text).replace('%23', '#')) ?? []
  const bytes = bytesOf(word)
  const secret = bytes.subarray(0, SECRET_BYTES)
  const addressBytes = bytes.subarray(SECRET_BYTES + SUM_BYTES)
  const sum = bytes.subarray(SECRET_BYTES, SECRET_BYTES + SUM_BYTES)
  if (secret.length < SECRET_BYTES || !sumOf(name, Buffer.concat([secret, addressBytes])).equals(sum))
    throw new NetworkError(
      NetworkErrorCode.text,
      'the invitation is incomplete: copy all of the text that `swarm network` prints on a node of that network, and put it in quotes'
    )
  checkClosedName(name)
  return { name, secret, addresses: addressesIn(addressBytes) }
}

function bytesOf(word: string): Buffer {
  try {
    return word.length > MAX_READ_CHARS ? Buffer.alloc(0) : Buffer.from(fromString(word, 'base58btc'))
  } catch {
    return Buffer.alloc(0)
  }
}

/** One multiaddr after the other is itself a multiaddr. Each of ours ends with its port or with /ws. */
function addressesIn(bytes: Uint8Array): string[] {
  if (bytes.length === 0) return []
  return (
    multiaddr(bytes)
      .toString()
      .match(/.+?\/tcp\/\d+(?:(?:\/tls)?\/ws)?/g) ?? []
  )
}

function sumOf(name: string, bytes: Uint8Array): Buffer {
  return createHash('sha256').update(name).update('#').update(bytes).digest().subarray(0, SUM_BYTES)
}
