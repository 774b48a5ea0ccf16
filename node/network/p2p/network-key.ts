/** Derives the values that keep networks apart: the Noise prologue, the mDNS service name and the rendezvous key. */
import { createHash, createHmac } from 'node:crypto'
import { OPEN_NETWORK } from '../../../protocol/network/names.ts'
import { DAY_MS, HOUR_MS } from '../../core/text/duration.ts'

export interface NetworkKey {
  name: string
  /** The pre-shared key of a private network. Anyone who has it can join. */
  secret?: Uint8Array | undefined
}

/**
 * The keys under which a network's nodes find each other. A managed network uses its ID like a secret. After an upgrade,
 * members that have not confirmed it still look under the secret, and later members know only the ID.
 */
export function discoveryKeysOf({ name, secret }: NetworkKey, managedId?: string): [NetworkKey, ...NetworkKey[]] {
  if (managedId === undefined) return [{ name, secret }]
  return [{ name, secret: Buffer.from(managedId, 'hex') }, ...(secret === undefined ? [] : [{ name, secret }])]
}

const NO_SECRET = new Uint8Array()

/** The Noise prologue. A handshake fails unless both sides use the same one. */
export function prologueOf({ name, secret = NO_SECRET }: NetworkKey): Uint8Array {
  return Buffer.concat([Buffer.from(`swarm/1/${name}`), secret])
}

/** The mDNS service name. It includes a hash of the secret, so that networks with the same name ignore each other. */
export function localTagOf({ name, secret }: NetworkKey): string {
  const slug = name.replace(/[^a-z0-9]+/gi, '-').slice(0, 40)
  const secretSuffix =
    secret === undefined ? '' : `-${createHash('sha256').update('local').update(secret).digest('hex').slice(0, 8)}`
  return `_swarm-${slug}${secretSuffix}._udp.local`
}

/**
 * The 20-byte rendezvous keys in the public DHT. A network without a secret has one only if it is the open network or
 * has maintainers: the nodes of other networks never agreed to be publicly discoverable.
 *
 * A private network's key changes at midnight UTC, so a DHT node that has seen one cannot follow the network. Within an
 * hour of midnight it has both days' keys, since clocks differ.
 */
export function rendezvousKeysOf(
  { name, secret, isOpen }: NetworkKey & { isOpen?: boolean },
  wallMs: number
): Uint8Array[] {
  if (secret === undefined)
    return name === OPEN_NETWORK || isOpen === true ? [createHash('sha1').update(`swarm/1/${name}`).digest()] : []
  const days = new Set([wallMs - HOUR_MS, wallMs + HOUR_MS].map((atMs) => Math.floor(atMs / DAY_MS)))
  return [...days].map((day) =>
    createHmac('sha256', secret).update(`swarm/1/rendezvous/${day}`).digest().subarray(0, 20)
  )
}
