/**
 * The signed records of a managed network (README, section 13). A received record keeps its bytes, and is never encoded
 * again to be verified.
 */
import { concat, fromString, toString } from 'uint8arrays'
import { wire } from '../../../proto/wire.ts'
import type { Hash, Sign, Verify } from '../../messages/envelope.ts'
import type { PeerId } from '../../messages/messages.ts'
import { keyOfPeer } from '../file-wire.ts'

/** 16 bytes in hex: the start of the hash of the recovery key's peer ID. It is no secret. */
export type NetworkId = string
/** 16 bytes in hex: the start of the hash of a record's body. */
export type RecordId = string

export const ID_BYTES = 16
export const MAX_ADMINS = 64
/** For the machines in one removal. */
export const MAX_LISTED = 256
export const MAX_OVERRIDES = 1024
export const MAX_SEQUENCE = 2 ** 32 - 1
export const MAX_KEPT_RECORDS = 50_000
export const MAX_GPU_LIMIT = 100_000
/** The same as for a friend's name. */
export const MEMBER_NAME: RegExp = /^[\p{L}\p{N}][\p{L}\p{M}\p{N}._-]{0,31}$/u
const TICKET_LABEL = /^[\w-]{1,64}$/
const MAX_RECORD_BYTES = 32 * 1024
/** For a record that keeps others. */
const MAX_KEEPING_BYTES = MAX_RECORD_BYTES + MAX_KEPT_RECORDS * (ID_BYTES + 3)
/** The start of the year 9999. Later times cannot be shown as dates. */
export const END_OF_TIME = 253_370_764_800_000

interface Common {
  /** The signer. */
  by: PeerId
  /** The signer's claim, for people to read. No decision depends on it. */
  madeAt: number
}

interface ByAdmin extends Common {
  /** The version of the charter under which the admin signed. */
  version: number
  /** The appointment under which the admin signed. Empty for an admin of the charter. */
  appointment: RecordId
  /** A Lamport clock: one more than the highest that the admin knew. It is 0 in the records of 0.8.0 and before. */
  sequence: number
}

/** The first admins, signed by the recovery key. Until 0.8.0, each change of the admins was a new version of it. */
export interface Charter extends Common {
  kind: 'charter'
  version: number
  /** `since` is the version that appointed an admin, so that a second appointment revives no discarded record. */
  admins: Array<{ peer: PeerId; since: number }>
  /** The records of former admins that stay valid. */
  kept: RecordId[]
}

/** Makes a machine an admin. Signed by the recovery key. */
export interface Appoint extends Common {
  kind: 'appoint'
  key: PeerId
  /** The dismissals of this machine that its node knew of. Any other beats it. */
  overrides: RecordId[]
}

/** Makes an admin an ordinary member. Signed by the recovery key. */
export interface Dismiss extends Common {
  kind: 'dismiss'
  key: PeerId
  /** The machine's records that stay valid. */
  kept: RecordId[]
  /** Its records that are invalid, even if another dismissal keeps them. */
  discarded: RecordId[]
}

export interface Invite extends ByAdmin {
  kind: 'invite'
  /** The invitation's public key. */
  key: PeerId
  name: string
  endsAt: number
  overrides: RecordId[]
}

export interface Admit extends ByAdmin {
  kind: 'admit'
  /** The machine. */
  key: PeerId
  name: string
  /** The key of the invitation that it used. Empty if it used none. */
  invitation: string
  /** The removals that its admin knew of. Any other removal that names it beats it. */
  overrides: RecordId[]
}

export interface Remove extends ByAdmin {
  kind: 'remove'
  /** A person, with all her machines and invitations, even those that this admin has not heard of. May be empty. */
  name: string
  /** Machines and invitations. */
  keys: PeerId[]
}

export const LIMIT_RULES = ['gpus', 'maxTimeMs'] as const
export type LimitRule = (typeof LIMIT_RULES)[number]

/** Sets one of the network's limits. The latest record for a rule and a name counts. */
export interface Limit extends ByAdmin {
  kind: 'limit'
  rule: LimitRule
  /** The person who gets an exception, which only `gpus` has. Empty for everybody. */
  name: string
  /** `default` ends an exception. */
  value: number | 'none' | 'default'
}

/** What stays valid when its admin is dismissed. */
export type Decision = Admit | Remove | Limit

export const TICKET_ROLES = ['provider', 'runner'] as const
export type TicketRole = (typeof TICKET_ROLES)[number]

/** Lets the holders of a join token or project key connect. Any member signs it, and it is in no list. */
export interface Ticket extends Common {
  kind: 'ticket'
  /** The ID of the token or project. */
  label: string
  /** The holder's own peer ID, or a key that signs a pass for each holder. */
  key: PeerId
  role: TicketRole
  endsAt: number
}

/** Ends the signer's own tickets with this label. */
export interface Revoke extends Common {
  kind: 'revoke'
  label: string
}

export type RecordBody = Charter | Appoint | Dismiss | Invite | Admit | Remove | Limit | Ticket | Revoke

export interface SignedRecord<B extends RecordBody = RecordBody> {
  id: RecordId
  body: B
  /** The encoded record with its signature. */
  bytes: Uint8Array
}

/** A network, and the cryptography that its records need. */
export interface NetworkKeys {
  id: NetworkId
  hash: Hash
  verify: Verify
}

export interface Signer {
  peer: PeerId
  sign: Sign
}

/** A body without its signer. */
export type Draft<B extends RecordBody> = B extends unknown ? Omit<B, 'by'> : never

export function shortHash(hash: Hash, bytes: Uint8Array): string {
  return idOfBytes(hash(bytes).subarray(0, ID_BYTES))
}

export function idOfBytes(bytes: Uint8Array): string {
  return toString(bytes, 'hex')
}

export function bytesOfId(id: string): Uint8Array {
  return fromString(id, 'hex')
}

export function networkIdOf(hash: Hash, recoveryKey: PeerId): NetworkId {
  return shortHash(hash, fromString(recoveryKey))
}

export function isKind<K extends RecordBody['kind']>(
  record: SignedRecord,
  kind: K
): record is SignedRecord<Extract<RecordBody, { kind: K }>> {
  return record.body.kind === kind
}

export function isByRecoveryKey(record: SignedRecord): record is SignedRecord<Charter | Appoint | Dismiss> {
  return ['charter', 'appoint', 'dismiss'].includes(record.body.kind)
}

export function isByAdmin(record: SignedRecord): record is SignedRecord<Invite | Decision> {
  return ['invite', 'admit', 'remove', 'limit'].includes(record.body.kind)
}

/** @throws RangeError if the record is beyond the limits, so that no node would accept it */
export function signRecord<D extends Draft<RecordBody>>(
  draft: D,
  signer: Signer,
  { id, hash }: Omit<NetworkKeys, 'verify'>
): SignedRecord<Extract<RecordBody, { kind: D['kind'] }>> {
  const { kept = [], discarded = [], overrides = [] } = draft as Partial<Omit<Dismiss, 'kind'> & Omit<Admit, 'kind'>>
  const fields = {
    ...draft,
    by: signer.peer,
    kept: kept.map(bytesOfId),
    discarded: discarded.map(bytesOfId),
    overrides: overrides.map(bytesOfId),
    value: draft.kind === 'limit' ? String(draft.value) : null
  }
  const record = wire.MemberRecord.encode(fields).finish()
  const signature = signer.sign(signedBytes(id, record))
  const signed = decodeRecord(wire.SignedMemberRecord.encode({ record, signature }).finish(), hash)
  if (signed === undefined) throw new RangeError(`this ${draft.kind} record is beyond the limits of a member list`)
  return signed as SignedRecord<Extract<RecordBody, { kind: D['kind'] }>>
}

/** Checks everything but the signature. Returns undefined for a malformed record, and for an unknown kind. */
export function decodeRecord(bytes: Uint8Array, hash: Hash): SignedRecord | undefined {
  if (bytes.length > MAX_KEEPING_BYTES) return undefined
  try {
    const { record } = wire.SignedMemberRecord.decode(bytes)
    const body = bodyOf(wire.MemberRecord.decode(record))
    if (body === undefined || (!('kept' in body) && bytes.length > MAX_RECORD_BYTES)) return undefined
    // A copy, because `bytes` may be a small part of a large frame.
    return { id: shortHash(hash, record), body, bytes: new Uint8Array(bytes) }
  } catch {
    return undefined
  }
}

export function hasValidSignature({ body, bytes }: SignedRecord, { id, verify }: NetworkKeys): boolean {
  const { record, signature } = wire.SignedMemberRecord.decode(bytes)
  return verify(body.by, signedBytes(id, record), signature)
}

function signedBytes(network: NetworkId, record: Uint8Array): Uint8Array {
  return concat([fromString(`swarm/member-record/1/${network}/`), record])
}

/** What the key of an invitation or ticket signs, so that one machine can use it, and no other can replay that. */
export function passBytes(network: NetworkId, holder: PeerId): Uint8Array {
  return fromString(`swarm/member-pass/1/${network}/${holder}`)
}

function isKey(text: string): boolean {
  return keyOfPeer(text) !== undefined
}

function limitValueOf(text: string): Limit['value'] | undefined {
  if (text === 'none' || text === 'default') return text
  return /^\d{1,15}$/.test(text) ? Number(text) : undefined
}

function bodyOf(fields: ReturnType<typeof wire.MemberRecord.decode>): RecordBody | undefined {
  const { kind, by, madeAt, version, name, key, keys, invitation, endsAt, label } = fields
  const isWithinLimits =
    Math.max(madeAt, endsAt) <= END_OF_TIME &&
    keys.length <= MAX_LISTED &&
    fields.overrides.length <= MAX_OVERRIDES &&
    fields.admins.length <= MAX_ADMINS &&
    fields.kept.length + fields.discarded.length <= MAX_KEPT_RECORDS
  if (!isWithinLimits || !isKey(by)) return undefined
  const overrides = fields.overrides.map(idOfBytes)
  const kept = fields.kept.map(idOfBytes)
  const term = { version, appointment: fields.appointment ?? '', sequence: fields.sequence ?? 0 }
  const isNamed = isKey(key) && MEMBER_NAME.test(name)
  switch (kind) {
    case 'charter': {
      const admins = fields.admins.map(({ peer, since }) => ({ peer: peer ?? '', since: since ?? 0 }))
      if (!admins.every(({ peer }) => isKey(peer))) return undefined
      return { kind, by, madeAt, version, admins, kept }
    }
    case 'appoint':
      return isKey(key) ? { kind, by, madeAt, key, overrides } : undefined
    case 'dismiss':
      return isKey(key) ? { kind, by, madeAt, key, kept, discarded: fields.discarded.map(idOfBytes) } : undefined
    case 'invite':
      return isNamed ? { kind, by, madeAt, ...term, key, name, endsAt, overrides } : undefined
    case 'admit':
      if (!isNamed || (invitation !== '' && !isKey(invitation))) return undefined
      return { kind, by, madeAt, ...term, key, name, invitation, overrides }
    case 'remove':
      if (!keys.every(isKey) || (name !== '' && !MEMBER_NAME.test(name))) return undefined
      return { kind, by, madeAt, ...term, name, keys }
    case 'limit': {
      const rule = LIMIT_RULES.find((each) => each === fields.rule)
      const value = limitValueOf(fields.value ?? '')
      if (rule === undefined || value === undefined) return undefined
      const isValid = name === '' ? value !== 'default' : rule === 'gpus' && MEMBER_NAME.test(name)
      const isInRange = typeof value !== 'number' || (rule === 'gpus' ? value <= MAX_GPU_LIMIT : value > 0)
      return isValid && isInRange ? { kind, by, madeAt, ...term, rule, name, value } : undefined
    }
    case 'ticket': {
      const role = TICKET_ROLES.find((each) => each === fields.role)
      if (role === undefined || !isKey(key) || !TICKET_LABEL.test(label)) return undefined
      return { kind, by, madeAt, label, key, role, endsAt }
    }
    case 'revoke':
      return TICKET_LABEL.test(label) ? { kind, by, madeAt, label } : undefined
    default:
      return undefined
  }
}
