/** What separates networks: in the handshake, in the local network, and in public places where nodes look for each other. */
import { createHash } from 'node:crypto'
import { OPEN_NETWORK } from '../../../protocol/network/names.ts'

export interface NetworkKey {
  name: string
  /** Of a closed network. Whoever has it is in. */
  secret?: Uint8Array | undefined
}

const NO_SECRET = new Uint8Array()

/** Noise's prologue: the handshake with a node that has another one fails. */
export function prologueOf({ name, secret = NO_SECRET }: NetworkKey): Uint8Array {
  return Buffer.concat([Buffer.from(`swarm/1/${name}`), secret])
}

/** Service name in mDNS. Networks on one LAN ignore each other, also if two have the same name. */
export function localTagOf({ name, secret }: NetworkKey): string {
  const word = name.replace(/[^a-z0-9]+/gi, '-').slice(0, 40)
  const mark =
    secret === undefined ? '' : `-${createHash('sha256').update('local').update(secret).digest('hex').slice(0, 8)}`
  return `_swarm-${word}${mark}._udp.local`
}

/**
 * The key, 20 bytes, under which nodes of this network find each other in public. A network without a secret has none, except
 * the open one and others with maintainers: its nodes were never asked whether strangers may find them.
 */
export function meetingKeyOf({ name, secret, isOpen }: NetworkKey & { isOpen?: boolean }): Uint8Array | undefined {
  if (secret === undefined && name !== OPEN_NETWORK && isOpen !== true) return undefined
  const hash = createHash('sha1').update(`swarm/1/${secret === undefined ? name : 'closed/'}`)
  return (secret === undefined ? hash : hash.update(secret)).digest()
}
