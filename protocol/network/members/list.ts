/**
 * The member list of a managed network: a set of signed records that is merged by union, so that the order of delivery
 * does not matter. `roll.ts` derives the members from it.
 */
import { fromString } from 'uint8arrays'
import type { PeerId } from '../../messages/messages.ts'
import {
  type Charter,
  decodeRecord,
  hasValidSignature,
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

/** The order in which records are sent. A removal must not arrive before the admission that overrides it. */
const KIND_ORDER: ReadonlyArray<RecordBody['kind']> = ['charter', 'admit', 'invite', 'revoke', 'remove']

/** The records that two nodes keep in step. */
export interface Share {
  records: SignedRecord[]
  digest: string
}

export class MemberList {
  readonly keys: NetworkKeys
  readonly #records = new Map<RecordId, SignedRecord>()
  readonly #counts = new Map<string, number>()
  #charter: SignedRecord<Charter> | undefined
  #kept = new Set<RecordId>()
  /** What follows from the records. It is computed when needed, and dropped at each change. */
  #derived: { roll?: Roll; whole?: Share; partial?: Share } = {}

  /** @param stored records that this node has verified before */
  constructor(keys: NetworkKeys, stored: readonly Uint8Array[] = []) {
    this.keys = keys
    this.#merge(this.decode(stored), () => true)
  }

  get charter(): SignedRecord<Charter> | undefined {
    return this.#charter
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

  /** Adds the valid records, and returns those that are new. A newer charter drops the records that lapse with it. */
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
    for (const record of records) {
      if (!isKind(record, 'charter') || !this.#isNewer(record) || !isSigned(record)) continue
      this.#adopt(record)
      added.push(record)
    }
    for (const record of records) {
      if (this.#records.has(record.id) || !this.#isAuthorized(record) || !this.#hasRoomFor(record)) continue
      if (!isSigned(record)) continue
      this.#add(record)
      added.push(record)
    }
    if (added.length > 0) this.#derived = {}
    return added.filter(({ id }) => this.#records.has(id))
  }

  #isNewer({ id, body }: SignedRecord<Charter>): boolean {
    if (networkIdOf(this.keys.hash, body.by) !== this.keys.id) return false
    if (this.#charter === undefined) return true
    const { version } = this.#charter.body
    return body.version > version || (body.version === version && id < this.#charter.id)
  }

  #adopt(charter: SignedRecord<Charter>): void {
    const previous = [...this.#records.values()]
    this.#charter = charter
    this.#kept = new Set(charter.body.kept)
    this.#records.clear()
    this.#counts.clear()
    for (const record of [charter, ...previous.filter((each) => this.#isAuthorized(each))]) this.#add(record)
  }

  #isAuthorized({ id, body }: SignedRecord): boolean {
    if (body.kind === 'charter' || body.kind === 'ticket') return false
    if (body.kind === 'revoke' || this.#kept.has(id)) return true
    return this.#charter?.body.admins.some(({ peer, since }) => peer === body.by && since <= body.version) === true
  }

  #hasRoomFor(record: SignedRecord): boolean {
    return (this.#counts.get(quotaOf(record)) ?? 0) < MAX_RECORDS_PER_SIGNER
  }

  #add(record: SignedRecord): void {
    this.#records.set(record.id, record)
    this.#counts.set(quotaOf(record), (this.#counts.get(quotaOf(record)) ?? 0) + 1)
  }
}

/** Any key can sign a revocation, so they share one quota. */
function quotaOf({ body }: SignedRecord): PeerId | 'revoke' {
  return body.kind === 'revoke' ? body.kind : body.by
}

export function isForGuests({ body }: SignedRecord): boolean {
  return body.kind === 'admit' ? body.overrides.length > 0 : body.kind !== 'invite'
}
