/** Derives from the records of the recovery key who is an admin, and which records of admins are valid. */
import type { PeerId } from '../../messages/messages.ts'
import {
  type Appoint,
  type Charter,
  type Decision,
  type Dismiss,
  type Invite,
  isByRecoveryKey,
  isKind,
  type RecordId,
  type SignedRecord
} from './records.ts'

export class Admins {
  readonly peers: ReadonlySet<PeerId>
  readonly records: ReadonlyArray<SignedRecord<Charter | Appoint | Dismiss>>
  readonly charter: SignedRecord<Charter> | undefined
  readonly #dismissals: ReadonlyMap<PeerId, Array<SignedRecord<Dismiss>>>
  /** The charter's admins that no dismissal names, each with its `since`. */
  readonly #chartered: ReadonlyMap<PeerId, number>
  /** The appointments that override every dismissal of their machine. */
  readonly #appointments: ReadonlyMap<PeerId, Array<SignedRecord<Appoint>>>
  readonly #kept: ReadonlySet<RecordId>
  readonly #discarded: ReadonlySet<RecordId>

  /** @param records may have other kinds too, but at most one charter */
  constructor(records: readonly SignedRecord[]) {
    this.records = records.filter(isByRecoveryKey)
    this.charter = this.records.find((record) => isKind(record, 'charter'))
    const { admins = [], kept = [] } = this.charter?.body ?? {}
    const dismissals = this.records.filter((record) => isKind(record, 'dismiss'))
    this.#dismissals = Map.groupBy(dismissals, ({ body }) => body.key)
    this.#chartered = new Map(
      admins.filter(({ peer }) => !this.#dismissals.has(peer)).map(({ peer, since }) => [peer, since])
    )
    const appointments = this.records
      .filter((record) => isKind(record, 'appoint'))
      .filter(({ body }) => this.dismissalsOf(body.key).every(({ id }) => body.overrides.includes(id)))
    this.#appointments = Map.groupBy(appointments, ({ body }) => body.key)
    this.peers = new Set([...this.#chartered.keys(), ...this.#appointments.keys()])
    this.#kept = new Set([...kept, ...dismissals.flatMap(({ body }) => body.kept)])
    this.#discarded = new Set(dismissals.flatMap(({ body }) => body.discarded))
  }

  dismissalsOf(peer: PeerId): ReadonlyArray<SignedRecord<Dismiss>> {
    return this.#dismissals.get(peer) ?? []
  }

  /** What this admin's records must have as their `appointment`. */
  appointmentOf(peer: PeerId): RecordId {
    return this.#appointments.get(peer)?.[0]?.id ?? ''
  }

  isDiscarded(id: RecordId): boolean {
    return this.#discarded.has(id)
  }

  isValid({ id, body }: SignedRecord<Invite | Decision>): boolean {
    if (this.#discarded.has(id)) return false
    if (this.#kept.has(id)) return true
    if (body.appointment === '') return (this.#chartered.get(body.by) ?? Infinity) <= body.version
    return this.#appointments.get(body.by)?.some((appointment) => appointment.id === body.appointment) === true
  }
}
