/**
 * The handshake of a managed network. After Noise, the dialer sends a hello, and the listener replies with its own or
 * refuses. That is one more round trip, and libp2p never sees a connection that fails it.
 */
import type { AbortOptions, ConnectionEncrypter, SecuredConnection } from '@libp2p/interface'
import { lpStream } from '@libp2p/utils'
import { wire } from '../../../proto/wire.ts'
import type { PeerId } from '../../../protocol/messages/messages.ts'
import { type Proof, type Refusal, REFUSALS } from '../../../protocol/network/members/access.ts'
import type { SignedRecord } from '../../../protocol/network/members/records.ts'
import { decoded, MEMBERSHIP_REFUSED, MessageError } from '../p2p/errors.ts'

export const MEMBER_NOISE = '/swarm/member-noise/1.0.0'

/** Room for a dismissal that keeps as many records as it may. */
export const MAX_HELLO_BYTES = 2 ** 20
/** Bounds the signatures that one handshake can make a node verify. */
export const MAX_HELLO_RECORDS = 32
/** For a ticket, a pass and the framing. */
const PROOF_BYTES = 4096

export interface Hello extends Proof {
  records: Uint8Array[]
}

export interface Judge {
  /** @param theirs the peer's hello, if it came first */
  helloFor(peer: PeerId, theirs?: Hello): Hello
  /** Learns from a peer's hello. Returns why that peer and this node may not connect, if so. */
  judge(peer: PeerId, hello: Hello): Refusal | undefined
  /** Called when a listener has refused this node. */
  onRefused(peer: PeerId, refusal: Refusal): void
}

export function memberEncrypter(noise: ConnectionEncrypter, judge: Judge): ConnectionEncrypter {
  return {
    protocol: MEMBER_NOISE,
    async secureOutbound(connection, options) {
      const secured = await noise.secureOutbound(connection, options)
      const peer = secured.remotePeer.toString()
      const hellos = helloStream(secured, options)
      await hellos.write(judge.helloFor(peer))
      const reply = await hellos.read()
      const refusal = judge.judge(peer, reply)
      if (reply.refusal !== '') {
        const reason = REFUSALS.find((each) => each === reply.refusal) ?? 'unknown'
        judge.onRefused(peer, reason)
        throw new Error(`${MEMBERSHIP_REFUSED}: that node refuses this one (${reason})`)
      }
      if (refusal !== undefined) throw refusalError(refusal)
      return { ...secured, connection: hellos.unwrap() }
    },
    async secureInbound(connection, options) {
      const secured = await noise.secureInbound(connection, options)
      const peer = secured.remotePeer.toString()
      const hellos = helloStream(secured, options)
      const hello = await hellos.read()
      const refusal = judge.judge(peer, hello)
      await hellos.write({ ...judge.helloFor(peer, hello), refusal: refusal ?? '' })
      if (refusal === undefined) return { ...secured, connection: hellos.unwrap() }
      // An abort would discard the reply.
      await secured.connection.close(options)
      throw refusalError(refusal)
    }
  }
}

/** After an upgrade, members that have not confirmed it still connect with the secret, but only if they are listed. */
export function onlyListed(noise: ConnectionEncrypter, isListed: (peer: PeerId) => boolean): ConnectionEncrypter {
  const check = (secured: SecuredConnection): SecuredConnection => {
    if (isListed(secured.remotePeer.toString())) return secured
    throw refusalError('unknown')
  }
  return {
    protocol: noise.protocol,
    secureOutbound: async (connection, options) => check(await noise.secureOutbound(connection, options)),
    secureInbound: async (connection, options) => check(await noise.secureInbound(connection, options))
  }
}

/** Takes the records in their order, and leaves those that do not fit to the synchronization that follows. */
export function fitInHello(records: readonly SignedRecord[]): Uint8Array[] {
  const fitting: Uint8Array[] = []
  let size = PROOF_BYTES
  for (const { bytes } of records) {
    if (fitting.length === MAX_HELLO_RECORDS || size + bytes.length > MAX_HELLO_BYTES) continue
    fitting.push(bytes)
    size += bytes.length
  }
  return fitting
}

/** @throws MessageError */
export function decodeHello(frame: Uint8Array): Hello & { refusal: string } {
  const hello = decoded(() => wire.MemberHello.decode(frame))
  if (hello.records.length > MAX_HELLO_RECORDS) throw new MessageError('its hello has too many records')
  return hello
}

function refusalError(refusal: Refusal): Error {
  return new Error(`${MEMBERSHIP_REFUSED}: this node refuses that one (${refusal})`)
}

/** libp2p's signal limits the time of the whole handshake. */
function helloStream({ connection }: SecuredConnection, options: AbortOptions | undefined) {
  const frames = lpStream(connection, { maxDataLength: MAX_HELLO_BYTES })
  return {
    write: async (hello: Hello & { refusal?: string }): Promise<void> =>
      await frames.write(wire.MemberHello.encode(hello).finish(), options),
    read: async () => decodeHello((await frames.read(options)).subarray()),
    unwrap: () => frames.unwrap()
  }
}
