/**
 * The member list of a managed network: a set of signed records that is merged by union, so that the order of delivery
 * does not matter. `roll.ts` derives the members from it.
 */
import { fromString } from 'uint8arrays'
import type { PeerId } from '../../messages/messages.ts'
import { Admins } from './admins.ts'
import {
  type Charter,
  decodeRecord,
  hasValidSignature,
  isByAdmin,
  isByRecoveryKey,
  isKind,
  networkIdOf,
  type NetworkKeys,
  type RecordBody,
  type RecordId,
  shortHash,
  type SignedRecord
} from './records.ts'
import { Roll } from './roll.ts'

/**
 * The limit for each admin, and for all revocations together. One signer who reaches it blocks no other's removals. A
 * machine costs up to three records.
 */
export const MAX_RECORDS_PER_SIGNER = 50_000

/**
 * The order in which records are sent. A record must not arrive before those that authorize it, nor a removal before
 * the admission that overrides it.
 */
const KIND_ORDER: ReadonlyArray<RecordBody['kind']> = [
  'charter',
  'appoint',
  'dismiss',
  'admit',
  'invite',
  'limit',
  'revoke',
  'remove'
]

/** The records that two nodes keep in step. */
export interface Share {
  records: SignedRecord[]
  digest: string
}

export class MemberList {
  readonly keys: NetworkKeys
  readonly #records = new Map<RecordId, SignedRecord>()
  readonly #counts = new Map<string, number>()
  #admins = new Admins([])
  /** What follows from the records. It is computed when needed, and dropped at each change. */
  #derived: { roll?: Roll; whole?: Share; partial?: Share } = {}

  /** @param stored records that this node has verified before */
  constructor(keys: NetworkKeys, stored: readonly Uint8Array[] = []) {
    this.keys = keys
    this.#merge(this.decode(stored), () => true)
  }

  get charter(): SignedRecord<Charter> | undefined {
    return this.#admins.charter
  }

  get roll(): Roll {
    return (this.#derived.roll ??= new Roll(this.share(true).records))
  }

  get(id: RecordId): SignedRecord | undefined {
    return this.#records.get(id)
  }

  /** Leaves out what is malformed. */
  decode(encoded: readonly Uint8Array[]): SignedRecord[] {
    return encoded.flatMap((bytes) => decodeRecord(bytes, this.keys.hash) ?? [])
  }

  /** Adds the valid records, and returns those that are new. A change of the admins drops the records that lapse. */
  merge(records: readonly SignedRecord[]): SignedRecord[] {
    return this.#merge(records, (record) => hasValidSignature(record, this.keys))
  }

  /**
   * @param isWhole false for a node that is no member. It learns only what it needs to refuse a member's proof.
   */
  share(isWhole: boolean): Share {
    return (this.#derived[isWhole ? 'whole' : 'partial'] ??= this.#shareOf(isWhole))
  }

  #shareOf(isWhole: boolean): Share {
    const rankOf = ({ body }: SignedRecord): number => KIND_ORDER.indexOf(body.kind)
    const records = [...this.#records.values()]
      .filter((record) => isWhole || isForGuests(record))
      .sort((a, b) => rankOf(a) - rankOf(b) || (a.id < b.id ? -1 : 1))
    return { records, digest: shortHash(this.keys.hash, fromString(records.map(({ id }) => id).join(''))) }
  }

  #merge(records: readonly SignedRecord[], isSigned: (record: SignedRecord) => boolean): SignedRecord[] {
    const added: SignedRecord[] = []
    const take = (record: SignedRecord): void => {
      if (this.#records.has(record.id) || !this.#isAuthorized(record) || !this.#hasRoomFor(record)) return
      if (!isSigned(record)) return
      this.#add(record)
      added.push(record)
    }
    // These come first and together, since one dismissal may keep what another does not.
    for (const record of records) if (isByRecoveryKey(record)) take(record)
    if (added.length > 0) this.#dropLapsed()
    for (const record of records) if (!isByRecoveryKey(record)) take(record)
    if (added.length > 0) this.#derived = {}
    return added.filter(({ id }) => this.#records.has(id))
  }

  #dropLapsed(): void {
    const records = [...this.#records.values()]
    const charters = records.filter((record) => isKind(record, 'charter')).sort(newestFirst)
    this.#admins = new Admins([...charters.slice(0, 1), ...records.filter((record) => !isKind(record, 'charter'))])
    this.#records.clear()
    this.#counts.clear()
    for (const record of records) if (this.#isAuthorized(record)) this.#add(record)
  }

  #isAuthorized(record: SignedRecord): boolean {
    if (isKind(record, 'charter') && this.charter !== undefined && newestFirst(record, this.charter) > 0) return false
    if (isByRecoveryKey(record)) return networkIdOf(this.keys.hash, record.body.by) === this.keys.id
    return isByAdmin(record) ? this.#admins.isValid(record) : record.body.kind === 'revoke'
  }

  #hasRoomFor(record: SignedRecord): boolean {
    return (this.#counts.get(quotaOf(record)) ?? 0) < MAX_RECORDS_PER_SIGNER
  }

  #add(record: SignedRecord): void {
    this.#records.set(record.id, record)
    this.#counts.set(quotaOf(record), (this.#counts.get(quotaOf(record)) ?? 0) + 1)
  }
}

function newestFirst(a: SignedRecord<Charter>, b: SignedRecord<Charter>): number {
  return b.body.version - a.body.version || Number(a.id > b.id) - Number(a.id < b.id)
}

/** Any key can sign a revocation, so they share one quota. */
function quotaOf({ body }: SignedRecord): PeerId | 'revoke' {
  return body.kind === 'revoke' ? body.kind : body.by
}

export function isForGuests({ body }: SignedRecord): boolean {
  return body.kind === 'admit' ? body.overrides.length > 0 : body.kind !== 'invite'
}
