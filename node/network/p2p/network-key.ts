/** Derives the values that keep networks apart: the Noise prologue, the mDNS service name and the rendezvous key. */
import { createHash } from 'node:crypto'
import { OPEN_NETWORK } from '../../../protocol/network/names.ts'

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
 * The 20-byte rendezvous key in the public DHT. A network without a secret has one only if it is the open network or
 * has maintainers: the nodes of other networks never agreed to be publicly discoverable.
 */
export function rendezvousKeyOf({ name, secret, isOpen }: NetworkKey & { isOpen?: boolean }): Uint8Array | undefined {
  if (secret === undefined && name !== OPEN_NETWORK && isOpen !== true) return undefined
  const hash = createHash('sha1').update(`swarm/1/${secret === undefined ? name : 'closed/'}`)
  return (secret === undefined ? hash : hash.update(secret)).digest()
}
