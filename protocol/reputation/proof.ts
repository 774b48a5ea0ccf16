/**
 * Proofs that a provider leased one unit twice at the same time. Each receipt has a `UnitTime`, which the provider signs
 * by itself. An honest provider never signs for the same time of a unit in two leases (`provider/units.ts`), so two that
 * overlap convict it. They name no job and no requester, and anybody can check them.
 */
import { wire } from '../../proto/wire.ts'
import type { Malformed } from '../errors.ts'
import { ANY_TIME, openEnvelope, type Verify } from '../messages/envelope.ts'
import type { PeerId, Signed, UnitId, UnitTime } from '../messages/messages.ts'

/** The largest proof. Two times of eight units need 2 KiB. */
export const PROOF_LIMIT_BYTES: number = 8 * 1024
/** How long a broken promise counts, from the end of the time that was given twice. */
export const PROOF_COUNTS_MS: number = 90 * 86_400_000

/** What a proof shows. */
export interface DoubleLease {
  peer: PeerId
  unit: UnitId
  /** When the two leases had the unit together, and for how long. */
  at: number
  forMs: number
  /** From then on the proof counts no more. */
  untilAt: number
}

/** A proof that was checked, or what is wrong with it. */
export type ReadProof = { ok: true; promise: DoubleLease } | ({ ok: false } & Malformed)

/** What two times prove together, if they contradict each other. */
export function findDoubleLease(one: Signed<UnitTime>, other: Signed<UnitTime>): DoubleLease | undefined {
  const [a, b] = [one.body, other.body]
  if (one.from !== other.from || a.commit === b.commit) return undefined
  const at = Math.max(a.sinceAt, b.sinceAt)
  const endAt = Math.min(a.untilAt, b.untilAt)
  const unit = a.units.find((each) => b.units.includes(each))
  if (unit === undefined || endAt <= at) return undefined
  return { peer: one.from, unit, at, forMs: endAt - at, untilAt: endAt + PROOF_COUNTS_MS }
}

/** The first of these times that contradicts this one. */
export function contradictionOf(
  time: Signed<UnitTime>,
  known: Iterable<Signed<UnitTime>>
): Signed<UnitTime> | undefined {
  for (const other of known) if (findDoubleLease(time, other) !== undefined) return other
  return undefined
}

/** The bytes of a proof, from the envelopes of two times. */
export function makeProof(one: Uint8Array, other: Uint8Array): Uint8Array {
  return new Uint8Array(wire.BrokenPromise.encode({ one, other }).finish())
}

/** Whether these bytes are a proof against this peer. */
export function proves(peer: PeerId, proof: Uint8Array, context: { network: string; verify: Verify }): boolean {
  const read = readProof(proof, context)
  return read.ok && read.promise.peer === peer
}

/** Checks a proof from the signatures on. Whoever brings it need not be believed. */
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
  const promise = findDoubleLease(one, other)
  if (promise === undefined) return { ok: false, field: 'proof', reason: 'its two times do not contradict each other' }
  return { ok: true, promise }
}
