/**
 * Wire sizes of messages. Only the first message of each shape is actually encoded, and its size is cached for the
 * rest.
 */
import { sealEnvelope } from '../../../protocol/messages/envelope.ts'
import type { Message, MessageType, Signed } from '../../../protocol/messages/messages.ts'

/** A peer id of real length; the simulator's own are short. */
const PEER_ID = '12D3KooW'.padEnd(52, 'A')
const SHORT_ID = /^n\d+(\.\d+)?$/
const SIGNATURE = new Uint8Array(64)
/** The assumed overhead per envelope: framing, the stream header and TCP/IP. */
const OVERHEAD_BYTES = 60

/**
 * Caches message sizes by type and by the number of members, units, leases or files listed. Strings such as the reason
 * in a LeaseEnd count too, so rewording them can change a scenario's trace hash.
 */
export class MessageSizes {
  #sizesByType = new Map<MessageType, number[]>()

  of(message: Signed<Message>): number {
    const { body } = message
    const itemCount = countItems(body)
    let row = this.#sizesByType.get(body.type)
    if (row === undefined) this.#sizesByType.set(body.type, (row = []))
    return (row[itemCount] ??=
      OVERHEAD_BYTES +
      sealEnvelope(withRealPeerIds(message), {
        network: 'swarm',
        sign: () => SIGNATURE
      }).length)
  }
}

/** The number of variable items in a message, which determines its size. */
function countItems(body: Message): number {
  switch (body.type) {
    case 'bid':
    case 'leaseGrant':
    case 'lease':
      return body.units.length
    case 'commit':
      return body.members.length
    case 'started':
      return body.leases.length
    case 'result':
      return body.outputs.length
    case 'members':
      return body.lost.length
    case 'leaseEnd':
      return (body.output === undefined ? 0 : 1) + (body.receipt === undefined ? 0 : 2)
    case 'leaseEndAck':
      return body.signature === undefined ? 0 : 1
    default:
      return 0
  }
}

/** A copy of a value with peer ids of real length. Reason codes are left out, as they would change published results. */
function withRealPeerIds<T>(value: T): T {
  if (typeof value === 'string') return (SHORT_ID.test(value) ? PEER_ID : value) as T
  if (Array.isArray(value)) return value.map(withRealPeerIds) as T
  if (typeof value !== 'object' || value === null || value instanceof Uint8Array) return value
  const fields = Object.entries(value).filter(([key]) => key !== 'reasonCode')
  return Object.fromEntries(fields.map(([key, field]) => [key, withRealPeerIds(field)])) as T
}
