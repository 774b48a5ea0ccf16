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

/** Who begins a network: its name, and what takes others in. */
export interface NetworkInvitation extends ClosedNetwork {
  name: string
}

export const NETWORK_BEGINNING = 'swarm://join/'
export const MAX_TEXT_CHARS = 100
const MAX_ADDRESSES = 3
const SUM_BYTES = 2

/** Leaves out the last addresses if the text would get too long. A name of 32 characters leaves room for none. */
export function writeNetworkText({ name, secret, addresses }: NetworkInvitation): string {
  for (let count = Math.min(addresses.length, MAX_ADDRESSES); ; count--) {
    const doors = addresses.slice(0, count).map((address) => multiaddr(address).bytes)
    const body = Buffer.concat([secret, sumOf(name, Buffer.concat([secret, ...doors])), ...doors])
    const text = `${NETWORK_BEGINNING}${name}#${toString(body, 'base58btc')}`
    if (text.length <= MAX_TEXT_CHARS || count === 0) return text
  }
}

/** @throws NetworkError */
export function readNetworkText(text: string): NetworkInvitation {
  const [, name = '', word = ''] = /^swarm:\/\/join\/([^#]*)#(\w+)$/i.exec(pastedToken(text).replace('%23', '#')) ?? []
  const bytes = bytesOf(word)
  const secret = bytes.subarray(0, SECRET_BYTES)
  const doors = bytes.subarray(SECRET_BYTES + SUM_BYTES)
  const sum = bytes.subarray(SECRET_BYTES, SECRET_BYTES + SUM_BYTES)
  if (secret.length < SECRET_BYTES || !sumOf(name, Buffer.concat([secret, doors])).equals(sum))
    throw new NetworkError(
      NetworkErrorCode.text,
      'the invitation is incomplete: copy all of the text that `swarm network` prints on a node of that network, and put it in quotes'
    )
  checkClosedName(name)
  return { name, secret, addresses: addressesIn(doors) }
}

function bytesOf(word: string): Buffer {
  try {
    return word.length > MAX_TEXT_CHARS ? Buffer.alloc(0) : Buffer.from(fromString(word, 'base58btc'))
  } catch {
    return Buffer.alloc(0)
  }
}

/** One multiaddr after the other is itself a multiaddr. Each of ours ends with its port. */
function addressesIn(bytes: Uint8Array): string[] {
  if (bytes.length === 0) return []
  return (
    multiaddr(bytes)
      .toString()
      .match(/.+?\/tcp\/\d+/g) ?? []
  )
}

function sumOf(name: string, bytes: Uint8Array): Buffer {
  return createHash('sha256').update(name).update('#').update(bytes).digest().subarray(0, SUM_BYTES)
}
