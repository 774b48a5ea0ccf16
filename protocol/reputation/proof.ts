/**
 * Double-lease proofs. Each receipt contains a separately signed `UnitTime`, the interval in which the lease used its
 * units. An honest provider never signs overlapping intervals for one unit (`provider/units.ts`), so two that overlap
 * prove that it leased the unit twice. They reveal neither job nor requester, and anyone can verify them.
 */
import { wire } from '../../proto/wire.ts'
import type { Malformed } from '../errors.ts'
import { ANY_TIME, openEnvelope, type Verify } from '../messages/envelope.ts'
import type { PeerId, Signed, UnitId, UnitTime } from '../messages/messages.ts'

/** The size limit of a proof. Two UnitTimes of eight units each take 2 KiB. */
export const PROOF_LIMIT_BYTES: number = 8 * 1024
/** How long a proof stays in effect after the end of the overlap. */
export const PROOF_COUNTS_MS: number = 90 * 86_400_000

/** The double lease that a proof shows. */
export interface DoubleLease {
  peer: PeerId
  unit: UnitId
  /** The start of the overlap, which lasted `forMs`. */
  at: number
  forMs: number
  /** When the proof expires. */
  untilAt: number
}

/** The result of verifying a proof: the double lease that it shows (`promise`), or why it is invalid. */
export type ReadProof = { ok: true; promise: DoubleLease } | ({ ok: false } & Malformed)

/** The double lease that two UnitTimes prove, if they overlap. */
export function findDoubleLease(one: Signed<UnitTime>, other: Signed<UnitTime>): DoubleLease | undefined {
  const a = one.body
  const b = other.body
  if (one.from !== other.from || a.commit === b.commit) return undefined
  const at = Math.max(a.sinceAt, b.sinceAt)
  const endAt = Math.min(a.untilAt, b.untilAt)
  const unit = a.units.find((each) => b.units.includes(each))
  if (unit === undefined || endAt <= at) return undefined
  return { peer: one.from, unit, at, forMs: endAt - at, untilAt: endAt + PROOF_COUNTS_MS }
}

/** The first known UnitTime that overlaps this one. */
export function contradictionOf(
  time: Signed<UnitTime>,
  known: Iterable<Signed<UnitTime>>
): Signed<UnitTime> | undefined {
  for (const other of known) if (findDoubleLease(time, other) !== undefined) return other
  return undefined
}

/** Encodes a proof from two UnitTime envelopes. On the wire, a proof is called `BrokenPromise`. */
export function makeProof(one: Uint8Array, other: Uint8Array): Uint8Array {
  return new Uint8Array(wire.BrokenPromise.encode({ one, other }).finish())
}

/** Whether these bytes are a proof against this peer. */
export function proves(peer: PeerId, proof: Uint8Array, context: { network: string; verify: Verify }): boolean {
  const read = readProof(proof, context)
  return read.ok && read.promise.peer === peer
}

/** Verifies a proof and its signatures, so its sender need not be trusted. */
export function readProof(bytes: Uint8Array, { network, verify }: { network: string; verify: Verify }): ReadProof {
  if (bytes.length > PROOF_LIMIT_BYTES)
    return { ok: false, field: 'proof', reason: `${bytes.length} bytes, at most ${PROOF_LIMIT_BYTES}` }
  let parts: wire.BrokenPromise
  try {
    parts = wire.BrokenPromise.decode(bytes)
  } catch {
    return { ok: false, field: 'proof', reason: 'is not a proof' }
  }
  const times: Array<Signed<UnitTime>> = []
  for (const part of [parts.one, parts.other]) {
    const opened = openEnvelope(part, { network, wallMs: ANY_TIME, verify })
    if (!opened.ok) return opened
    const { body } = opened.message
    if (body.type !== 'unitTime') return { ok: false, field: 'proof', reason: `has a ${body.type}, not a unitTime` }
    times.push({ ...opened.message, body })
  }
  const [one, other] = times as [Signed<UnitTime>, Signed<UnitTime>]
  const doubleLease = findDoubleLease(one, other)
  if (doubleLease === undefined)
    return { ok: false, field: 'proof', reason: 'its two times do not contradict each other' }
  return { ok: true, promise: doubleLease }
}
