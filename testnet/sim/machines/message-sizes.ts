/**
 * Sizes of messages on the wire. The first message of each shape is really encoded, and its size is used for the
 * others.
 */
import { sealEnvelope } from '../../../protocol/messages/envelope.ts'
import type { Message, MessageType, Signed } from '../../../protocol/messages/messages.ts'

/** A peer id of real length; the simulator's own are short. */
const PEER_ID = '12D3KooW'.padEnd(52, 'A')
const SHORT_ID = /^n\d+(\.\d+)?$/
const SIGNATURE = new Uint8Array(64)
/** Bytes of the frame, the stream header and TCP/IP around an envelope (assumed). */
const AROUND = 60

/**
 * The size of a message by its type and by how many members, units, leases or files it names. Texts in a message count
 * too, such as the reason in a LeaseEnd, so a change of their wording can change the trace hash of a scenario.
 */
export class MessageSizes {
  #known = new Map<MessageType, number[]>()

  of(message: Signed<Message>): number {
    const { body } = message
    const items = itemsOf(body)
    let row = this.#known.get(body.type)
    if (row === undefined) this.#known.set(body.type, (row = []))
    return (row[items] ??=
      AROUND +
      sealEnvelope(realistic({ ...message, body: withoutScalars(body) }), { network: 'swarm', sign: () => SIGNATURE })
        .length)
  }
}

/** Simulated programs log no scalars, and the flag's bytes would change the results of released scenarios. */
function withoutScalars(body: Message): Message {
  if (body.type !== 'commit') return body
  const { readsScalars: _, ...commit } = body
  return commit
}

/** How many items a message names, which decide its length. */
function itemsOf(body: Message): number {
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

/** A copy of a value with peer ids of real length. */
function realistic<T>(value: T): T {
  if (typeof value === 'string') return (SHORT_ID.test(value) ? PEER_ID : value) as T
  if (Array.isArray(value)) return value.map(realistic) as T
  if (typeof value !== 'object' || value === null || value instanceof Uint8Array) return value
  return Object.fromEntries(Object.entries(value).map(([key, field]) => [key, realistic(field)])) as T
}
