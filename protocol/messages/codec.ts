/**
 * Converts message bodies to and from protobuf. Nested signed messages are embedded as their original envelope bytes.
 * `envelope.ts` supplies the functions that seal and open them.
 */
import { wire } from '../../proto/wire.ts'
import { type Malformed, SwarmError } from '../errors.ts'
import type { Message, MessageType, Signed } from './messages.ts'
import { shapeProblem } from './shape.ts'

/** Encodes a nested signed message as an envelope. One that was received keeps its bytes. */
export type Seal = (signed: Signed<Message>) => Uint8Array
/** Opens a nested envelope, which must contain a message of this type. Throws `MalformedError`. */
export type Open = (bytes: Uint8Array, type: MessageType, field: string) => Signed<Message>

/** Thrown within the codec and envelope code to abort decoding. `openEnvelope` turns it into a `Malformed` value. */
export class MalformedError extends SwarmError implements Malformed {
  readonly field: string
  readonly reason: string

  constructor(field: string, reason: string) {
    super('MalformedError', 'ERR_MALFORMED', `${field}: ${reason}`)
    this.field = field
    this.reason = reason
  }
}

type PlainObject = Record<string, unknown>
interface WireType {
  encode(message: object): { finish(): Uint8Array }
  decode(bytes: Uint8Array): object
  toObject(message: object, options: object): PlainObject
}

interface MessageEntry {
  id: number
  /**
   * The largest envelope that is accepted: what an honest peer needs, with room for the fields of newer versions. A Commit
   * contains up to 256 grants.
   */
  maxKib: number
  /** Paths of fields that must not be empty: not 0, '', or without bytes or elements. */
  required: readonly string[]
  /**
   * Paths of nested envelopes: `field`, `field*` for a list of envelopes, `list.field` for one in each element of a
   * list.
   */
  signed?: ReadonlyArray<readonly [path: string, type: MessageType]>
}

const LEASE_FIELDS = ['job', 'attempt', 'epoch'] as const
const ATTEMPT_FIELDS = ['job', 'attempt'] as const

/** Type numbers are part of what is signed, so a number never changes its meaning. */
const MESSAGE_TYPES: Readonly<Record<MessageType, MessageEntry>> = Object.freeze({
  resourceAdvert: { id: 1, maxKib: 2.5, required: ['seq', 'versions'] },
  jobOffer: { id: 2, maxKib: 1, required: [...ATTEMPT_FIELDS, 'needs', 'needs.nodes'] },
  bid: {
    id: 3,
    maxKib: 8,
    required: [...ATTEMPT_FIELDS, 'units', 'validMs', 'versions'],
    signed: [['speeds*', 'speedNote']]
  },
  refusal: { id: 4, maxKib: 2, required: [...ATTEMPT_FIELDS, 'of', 'code'] },
  award: { id: 5, maxKib: 4, required: [...ATTEMPT_FIELDS, 'needs', 'needs.nodes', 'archive', 'archive.sha256'] },
  leaseGrant: { id: 6, maxKib: 8, required: [...LEASE_FIELDS, 'requester', 'units', 'holdTtlMs', 'versions'] },
  commit: {
    id: 7,
    maxKib: 512,
    required: [...ATTEMPT_FIELDS, 'members', 'head', 'driver', 'terms', 'terms.termMs', 'terms.leaseTtlMs', 'archive'],
    signed: [
      ['members.grant', 'leaseGrant'],
      ['relayCommit', 'commit']
    ]
  },
  lease: { id: 8, maxKib: 4, required: [...LEASE_FIELDS, 'requester', 'units', 'ttlMs', 'termMs', 'commit'] },
  tunnelOffer: { id: 9, maxKib: 4, required: [...LEASE_FIELDS, 'publicKey', 'presharedKey'] },
  tunnelAnswer: { id: 10, maxKib: 4, required: [...LEASE_FIELDS, 'publicKey'] },
  ready: { id: 11, maxKib: 8, required: [...LEASE_FIELDS, 'lease'], signed: [['lease', 'lease']] },
  withdraw: { id: 12, maxKib: 1, required: LEASE_FIELDS },
  withdrawn: { id: 13, maxKib: 1, required: ATTEMPT_FIELDS },
  started: { id: 14, maxKib: 256, required: [...ATTEMPT_FIELDS, 'leases'], signed: [['leases*', 'lease']] },
  heartbeat: { id: 15, maxKib: 1, required: ATTEMPT_FIELDS },
  renewAsk: { id: 16, maxKib: 1, required: LEASE_FIELDS },
  leaseRenew: { id: 17, maxKib: 1, required: [...LEASE_FIELDS, 'number'] },
  finish: { id: 18, maxKib: 64, required: [...ATTEMPT_FIELDS, 'outcome', 'outcome.cause'] },
  release: { id: 19, maxKib: 1, required: [...ATTEMPT_FIELDS, 'cause'] },
  usageReceipt: {
    id: 20,
    maxKib: 4,
    required: [...LEASE_FIELDS, 'provider', 'requester', 'units', 'cause'],
    signed: [['unitTime', 'unitTime']]
  },
  leaseEnd: { id: 21, maxKib: 16, required: [...LEASE_FIELDS, 'cause'], signed: [['receipt', 'usageReceipt']] },
  receiptSignature: {
    id: 22,
    maxKib: 8,
    required: ['receipt'],
    signed: [
      ['receipt', 'usageReceipt'],
      ['speed', 'speedNote']
    ]
  },
  leaseEndAck: { id: 23, maxKib: 16, required: LEASE_FIELDS, signed: [['signature', 'receiptSignature']] },
  result: { id: 24, maxKib: 256, required: [...ATTEMPT_FIELDS, 'outcome', 'outcome.cause', 'log', 'holders'] },
  resultAck: { id: 25, maxKib: 1, required: ATTEMPT_FIELDS },
  statusAsk: { id: 26, maxKib: 1, required: ATTEMPT_FIELDS },
  exited: { id: 27, maxKib: 160, required: [...LEASE_FIELDS, 'outcome', 'outcome.cause'] },
  progress: { id: 28, maxKib: 4, required: [...LEASE_FIELDS, 'number'] },
  members: { id: 29, maxKib: 256, required: [...ATTEMPT_FIELDS, 'number', 'lost'] },
  speedNote: { id: 30, maxKib: 1, required: ['provider', 'family', 'gpus', 'stepsPerSecond'] },
  unitTime: { id: 31, maxKib: 3, required: ['units', 'commit', 'sinceAt', 'untilAt'] },
  free: { id: 32, maxKib: 1, required: ATTEMPT_FIELDS },
  gpusInUse: { id: 42, maxKib: 1, required: [] },
  introduction: { id: 33, maxKib: 1, required: [...ATTEMPT_FIELDS, 'to', 'at', 'unitMs', 'expiresAt'] },
  introductionShown: {
    id: 34,
    maxKib: 2,
    required: [...ATTEMPT_FIELDS, 'introduction'],
    signed: [['introduction', 'introduction']]
  },
  introductionUsed: {
    id: 35,
    maxKib: 8,
    required: [...ATTEMPT_FIELDS, 'to'],
    signed: [['receipt', 'receiptSignature']]
  },
  syncStatus: { id: 36, maxKib: 96, required: [...LEASE_FIELDS, 'sync'] },
  scalars: { id: 37, maxKib: 128, required: [...LEASE_FIELDS, 'number'] },
  poolStatus: { id: 38, maxKib: 24, required: ATTEMPT_FIELDS },
  poolDemand: { id: 39, maxKib: 20, required: [...ATTEMPT_FIELDS, 'needs', 'needs.nodes'] },
  termAsk: { id: 40, maxKib: 1, required: [...LEASE_FIELDS, 'number', 'termMs'] },
  termAnswer: { id: 41, maxKib: 1, required: [...LEASE_FIELDS, 'number'] }
})

const ALL_TYPES = Object.keys(MESSAGE_TYPES) as MessageType[]
const TYPE_BY_ID = new Map(ALL_TYPES.map((type) => [MESSAGE_TYPES[type].id, type]))

/** The protobuf message for each type has the same name, capitalized. */
const WIRE_TYPES = Object.fromEntries(
  ALL_TYPES.map((type): [string, WireType] => [
    type,
    wire[`${type.charAt(0).toUpperCase()}${type.slice(1)}` as Capitalize<MessageType>]
  ])
) as Record<MessageType, WireType>

/** The number of a message type in an envelope. */
export function messageTypeId(type: MessageType): number {
  return MESSAGE_TYPES[type].id
}

/** The largest envelope of this type that is accepted. */
export function maxBytesOf(type: MessageType): number {
  return MESSAGE_TYPES[type].maxKib * 1024
}

/** The largest envelope size of any type. Streams accept frames up to this size, because the type is not known yet. */
export const MAX_ENVELOPE_BYTES: number = Math.max(...ALL_TYPES.map(maxBytesOf))

/** The message type with this number, or undefined if this version does not know it. */
export function messageType(id: number): MessageType | undefined {
  return TYPE_BY_ID.get(id)
}

/** Encodes a body, with `seal` for nested signed messages. The same body always gives the same bytes. */
export function encodeBody(body: Message, seal: Seal): Uint8Array {
  const entry = MESSAGE_TYPES[body.type]
  const plain: PlainObject = { ...body }
  for (const [path] of entry.signed ?? []) mapPath(plain, path, (value) => seal(value as Signed<Message>))
  return WIRE_TYPES[body.type].encode(plain).finish()
}

/** The overhead of an envelope, assuming the longest network name. */
const ENVELOPE_OVERHEAD_BYTES = 178

/** An upper bound on the envelope size of a body that has no nested messages. */
export function sealedBytesOf(body: Message): number {
  return encodeBody(body, () => new Uint8Array()).length + ENVELOPE_OVERHEAD_BYTES
}

/**
 * Decodes a body of a known type. Throws `MalformedError` if the bytes are invalid, a required field is missing, or a
 * value fails validation (`shape.ts`).
 */
export function decodeBody(type: MessageType, bytes: Uint8Array, open: Open): Message {
  const entry = MESSAGE_TYPES[type]
  let plain: PlainObject
  try {
    const wireType = WIRE_TYPES[type]
    plain = wireType.toObject(wireType.decode(bytes), { defaults: true, longs: Number })
  } catch (cause) {
    throw new MalformedError(type, `not a ${type} (${cause instanceof Error ? cause.message : String(cause)})`)
  }
  normalise(plain)
  for (const path of entry.required)
    if (isEmpty(fieldAt(plain, path))) throw new MalformedError(`${type}.${path}`, 'is required')
  for (const [path, nested] of entry.signed ?? []) {
    mapPath(plain, path, (value) => (isEmpty(value) ? undefined : open(value as Uint8Array, nested, `${type}.${path}`)))
  }
  plain.type = type
  const body = plain as unknown as Message
  const problem = shapeProblem(body)
  if (problem !== undefined) throw new MalformedError(problem.field, problem.reason)
  return body
}

/**
 * protobufjs uses `null` for absent messages and `Buffer` for bytes; all other code expects `undefined` and
 * `Uint8Array`. Numbers must be finite and safe, except metrics and a curve's values, where a diverged loss is NaN.
 */
function normalise(value: PlainObject | unknown[]): void {
  for (const [key, item] of Object.entries(value)) {
    const slot = value as PlainObject
    if (item === null) slot[key] = undefined
    else if (item instanceof Uint8Array) slot[key] = new Uint8Array(item)
    else if (typeof item === 'number' && !Number.isFinite(item)) throw new MalformedError(key, 'is not a finite number')
    else if (typeof item === 'number' && Number.isInteger(item) && !Number.isSafeInteger(item))
      throw new MalformedError(key, 'is too large')
    else if (typeof item === 'object' && key !== 'metrics' && key !== 'values') normalise(item as PlainObject)
  }
}

function isEmpty(value: unknown): boolean {
  if (value === undefined || value === '' || value === 0) return true
  return (value instanceof Uint8Array || Array.isArray(value)) && value.length === 0
}

function fieldAt(plain: PlainObject, path: string): unknown {
  return path.split('.').reduce<unknown>((value, key) => (value as PlainObject | undefined)?.[key], plain)
}

function mapPath(plain: PlainObject, path: string, change: (value: unknown) => unknown): void {
  const [list, field] = path.split('.') as [string, string | undefined]
  if (field !== undefined) {
    plain[list] = (plain[list] as PlainObject[]).map((item) => ({ ...item, [field]: change(item[field]) }))
  } else if (list.endsWith('*')) {
    const name = list.slice(0, -1)
    if (plain[name] !== undefined) plain[name] = (plain[name] as unknown[]).map(change)
  } else if (plain[list] !== undefined) {
    plain[list] = change(plain[list])
  }
}
