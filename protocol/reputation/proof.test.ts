import { createHash } from 'node:crypto'
import test from 'ava'
import { concat, equals, fromString } from 'uint8arrays'
import { alice, bob, signedSample } from '../messages/_samples.ts'
import { sealEnvelope } from '../messages/envelope.ts'
import type { Message, Signed, UnitTime, UsageReceipt } from '../messages/messages.ts'
import { provedUnitMs } from './receipts.ts'
import { findDoubleLease, makeProof, PROOF_COUNTS_MS, PROOF_LIMIT_BYTES, readProof } from './proof.ts'

const network = 'test'
/** A keyed hash instead of Ed25519, as in the tests of envelopes. */
const mac = (signer: string, data: Uint8Array): Uint8Array =>
  new Uint8Array(
    createHash('sha256')
      .update(concat([fromString(signer), data]))
      .digest()
  )
const verify = (signer: string, data: Uint8Array, signature: Uint8Array): boolean =>
  equals(mac(signer, data), signature)
const seal = (signed: Signed<Message>, by = signed.from): Uint8Array =>
  sealEnvelope(signed, { network, sign: (data) => mac(by, data) })
const read = (proof: Uint8Array, net = network) => readProof(proof, { network: net, verify })

const START = 1_770_000_000_000
const [ours, theirs] = ['aa', 'bb'].map((digit) => digit.repeat(32)) as [string, string]

function time(fields: Partial<UnitTime> = {}, from = bob): Signed<UnitTime> {
  const body: UnitTime = { type: 'unitTime', units: ['GPU-1'], commit: ours, sinceAt: START, untilAt: START + 60_000 }
  return { from, issuedAt: START, expiresAt: START + 60_000, body: { ...body, ...fields } }
}

const overlapping = time({
  commit: theirs,
  units: ['GPU-0', 'GPU-1'],
  sinceAt: START + 50_000,
  untilAt: START + 90_000
})

test('two leases that had one unit at the same time are a proof that anybody can check', (t) => {
  const proof = makeProof(seal(time()), seal(overlapping))
  t.deepEqual(read(proof), {
    ok: true,
    promise: { peer: bob, unit: 'GPU-1', at: START + 50_000, forMs: 10_000, untilAt: START + 60_000 + PROOF_COUNTS_MS }
  })
})

for (const [title, other] of [
  ['the same lease, told twice with other times', time({ untilAt: START + 90_000 })],
  ['one lease after the other', time({ commit: theirs, sinceAt: START + 60_000, untilAt: START + 90_000 })],
  ['another unit', time({ commit: theirs, units: ['GPU-2'] })],
  ['another provider', time({ commit: theirs }, alice)],
  ['a lease without use', time({ commit: theirs, sinceAt: START + 50_000, untilAt: START + 50_000 })]
] as const) {
  test(`${title} proves nothing`, (t) => {
    t.is(findDoubleLease(time(), other), undefined)
    t.is(findDoubleLease(other, time()), undefined)
    t.like(read(makeProof(seal(time()), seal(other))), { ok: false, field: 'proof' })
  })
}

test('forged and foreign proofs are refused with the reason', (t) => {
  const good = seal(time())
  t.like(read(makeProof(good, seal(overlapping, alice))), { ok: false, field: 'signature' })
  t.like(read(makeProof(good, seal(overlapping)), 'other'), { ok: false, field: 'network' })
  t.like(read(makeProof(good, seal(signedSample('speedNote')))), { ok: false, field: 'proof' })
  t.like(read(makeProof(good, new Uint8Array())), { ok: false })
  t.like(read(fromString('no proof at all')), { ok: false })
  t.like(read(new Uint8Array(PROOF_LIMIT_BYTES + 1)), { ok: false, field: 'proof' })
})

test('a proof shows neither job nor requester, and one of sixteen GPUs is small enough', (t) => {
  const units = Array.from({ length: 16 }, (_, at) => `GPU-5f0c2f6e-0000-4000-8000-0000000000${10 + at}`)
  const proof = makeProof(seal(time({ units })), seal({ ...overlapping, body: { ...overlapping.body, units } }))
  t.true(read(proof).ok)
  t.true(proof.length < PROOF_LIMIT_BYTES / 2, `${proof.length} bytes`)
  const text = Buffer.from(proof).toString('latin1')
  t.false(text.includes(alice))
  t.false(/j-[0-9a-f]{16}/.test(text))
})

test('the proved use of a receipt is that for which the provider can be convicted', (t) => {
  const receipt = { ...(signedSample('usageReceipt').body as UsageReceipt), units: ['GPU-1', 'GPU-2'], unitMs: 100_000 }
  const { unitTime: _, ...old } = receipt
  t.is(provedUnitMs({ ...receipt, unitTime: time({ untilAt: START + 50_000 }) }), 100_000)
  t.is(provedUnitMs({ ...receipt, unitTime: time({ untilAt: START + 20_000 }) }), 40_000)
  t.is(provedUnitMs(old), 0)
})
