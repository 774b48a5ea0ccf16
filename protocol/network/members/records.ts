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
/** For the machines in one removal, and for the removals that one record overrides. */
export const MAX_LISTED = 256
export const MAX_KEPT_RECORDS = 50_000
/** The same as for a friend's name. */
export const MEMBER_NAME: RegExp = /^[\p{L}\p{N}][\p{L}\p{M}\p{N}._-]{0,31}$/u
const TICKET_LABEL = /^[\w-]{1,64}$/
const MAX_RECORD_BYTES = 32 * 1024
const MAX_CHARTER_BYTES = MAX_RECORD_BYTES + MAX_KEPT_RECORDS * (ID_BYTES + 2)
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
}

/** Signed by the recovery key. */
export interface Charter extends Common {
  kind: 'charter'
  version: number
  /** `since` is the version that appointed an admin, so that a second appointment revives no discarded record. */
  admins: Array<{ peer: PeerId; since: number }>
  /** The records of former admins that stay valid. */
  kept: RecordId[]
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

export type RecordBody = Charter | Invite | Admit | Remove | Ticket | Revoke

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

/** @throws RangeError if the record is beyond the limits, so that no node would accept it */
export function signRecord<D extends Draft<RecordBody>>(
  draft: D,
  signer: Signer,
  { id, hash }: Omit<NetworkKeys, 'verify'>
): SignedRecord<Extract<RecordBody, { kind: D['kind'] }>> {
  const { kept = [], overrides = [] } = draft as { kept?: RecordId[]; overrides?: RecordId[] }
  const fields = { ...draft, by: signer.peer, kept: kept.map(bytesOfId), overrides: overrides.map(bytesOfId) }
  const record = wire.MemberRecord.encode(fields).finish()
  const signature = signer.sign(signedBytes(id, record))
  const signed = decodeRecord(wire.SignedMemberRecord.encode({ record, signature }).finish(), hash)
  if (signed === undefined) throw new RangeError(`this ${draft.kind} record is beyond the limits of a member list`)
  return signed as SignedRecord<Extract<RecordBody, { kind: D['kind'] }>>
}

/** Checks everything but the signature. Returns undefined for a malformed record, and for an unknown kind. */
export function decodeRecord(bytes: Uint8Array, hash: Hash): SignedRecord | undefined {
  if (bytes.length > MAX_CHARTER_BYTES) return undefined
  try {
    const { record } = wire.SignedMemberRecord.decode(bytes)
    const body = bodyOf(wire.MemberRecord.decode(record))
    if (body === undefined || (body.kind !== 'charter' && bytes.length > MAX_RECORD_BYTES)) return undefined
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

function bodyOf(fields: ReturnType<typeof wire.MemberRecord.decode>): RecordBody | undefined {
  const { kind, by, madeAt, version, name, key, keys, invitation, endsAt, label } = fields
  const isWithinLimits =
    Math.max(madeAt, endsAt) <= END_OF_TIME &&
    Math.max(keys.length, fields.overrides.length) <= MAX_LISTED &&
    fields.admins.length <= MAX_ADMINS &&
    fields.kept.length <= MAX_KEPT_RECORDS
  if (!isWithinLimits || !isKey(by)) return undefined
  const overrides = fields.overrides.map(idOfBytes)
  const isNamed = isKey(key) && MEMBER_NAME.test(name)
  switch (kind) {
    case 'charter': {
      const admins = fields.admins.map(({ peer, since }) => ({ peer: peer ?? '', since: since ?? 0 }))
      if (!admins.every(({ peer }) => isKey(peer))) return undefined
      return { kind, by, madeAt, version, admins, kept: fields.kept.map(idOfBytes) }
    }
    case 'invite':
      return isNamed ? { kind, by, madeAt, version, key, name, endsAt, overrides } : undefined
    case 'admit':
      if (!isNamed || (invitation !== '' && !isKey(invitation))) return undefined
      return { kind, by, madeAt, version, key, name, invitation, overrides }
    case 'remove':
      if (!keys.every(isKey) || (name !== '' && !MEMBER_NAME.test(name))) return undefined
      return { kind, by, madeAt, version, name, keys }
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
