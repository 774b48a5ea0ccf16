import { createHash } from 'node:crypto'
import { readdirSync, readFileSync, writeFileSync } from 'node:fs'
import test from 'ava'
import { concat, fromString, toString } from 'uint8arrays'
import { fullSample } from './_full-samples.ts'
import { alice, bob, samples, signedSample } from './_samples.ts'
import { wire } from '../../proto/wire.ts'
import { bodyDigest, openEnvelope, type OpenEnvelopeResult, peekEnvelope, sealEnvelope } from './envelope.ts'
import { maxBytesOf } from './codec.ts'
import type { Commit, Message, MessageType, Signed } from './messages.ts'

const hash = (data: Uint8Array): Uint8Array => new Uint8Array(createHash('sha256').update(data).digest())
/** A keyed hash instead of Ed25519, because these tests are about which bytes are signed, and by whom. */
const mac = (signer: string, data: Uint8Array): Uint8Array => hash(concat([fromString(signer), data]))
const network = 'test'
const wallMs = 1_770_000_001_000

function seal(signed: Signed<Message>): Uint8Array {
  const deep = (value: Signed<Message>): Uint8Array =>
    sealEnvelope(value, { network, sign: (data) => mac(value.from, data) })
  return deep(sealNested(signed, deep))
}

/** Lets the author of each nested message sign it before it is sent. */
function sealNested(signed: Signed<Message>, sealOne: (s: Signed<Message>) => Uint8Array): Signed<Message> {
  const visit = (value: unknown): unknown => {
    if (Array.isArray(value)) return value.map(visit)
    if (value === null || typeof value !== 'object' || value instanceof Uint8Array) return value
    const copy = Object.fromEntries(Object.entries(value).map(([k, v]) => [k, visit(v)]))
    return 'issuedAt' in copy && 'body' in copy ? { ...copy, bytes: sealOne(copy as unknown as Signed<Message>) } : copy
  }
  return { ...signed, body: visit(signed.body) as Message }
}

function open(bytes: Uint8Array, at = wallMs, net = network): OpenEnvelopeResult {
  return openEnvelope(bytes, {
    network: net,
    wallMs: at,
    verify: (signer, data, signature) => toString(mac(signer, data), 'hex') === toString(signature, 'hex')
  })
}

/** A copy of a value without the bytes of its envelopes. */
function withoutBytes(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(withoutBytes)
  if (value === null || typeof value !== 'object' || value instanceof Uint8Array) return value
  const fields = Object.entries(value).filter(([name]) => name !== 'bytes')
  return Object.fromEntries(fields.map(([name, field]) => [name, withoutBytes(field)]))
}

const types = Object.keys(samples) as MessageType[]
const GOLDEN_DIR = new URL('../../proto/golden/', import.meta.url)
/** `WRITE_MESSAGES=1` writes today's messages to this file. The files of releases never change. */
const TODAY = '0.10.0.json'

for (const type of types) {
  test(`${type} is decoded as it was sent, and is passed on with the same bytes`, (t) => {
    const bytes = seal(signedSample(type))
    t.true(bytes.length <= maxBytesOf(type))
    const opened = open(bytes)
    if (!opened.ok) return t.fail(`${opened.field}: ${opened.reason}`)
    t.deepEqual(withoutBytes(opened.message), withoutBytes(signedSample(type)))
    t.deepEqual(seal(opened.message), bytes)
    return undefined
  })
}

/** The envelopes of a golden file in hex, by message type. */
function vectorsOf(file: string): Record<string, string> {
  return JSON.parse(readFileSync(new URL(file, GOLDEN_DIR), 'utf8')) as Record<string, string>
}

test("today's messages are encoded to the bytes of their golden vectors, and decoded from them", (t) => {
  const vectors = Object.fromEntries(types.map((type) => [type, toString(seal(fullSample(type)), 'hex')]))
  if (process.env.WRITE_MESSAGES === '1')
    writeFileSync(new URL(TODAY, GOLDEN_DIR), JSON.stringify(vectors, null, 2) + '\n')
  t.deepEqual(vectors, vectorsOf(TODAY))
  for (const type of types) {
    const opened = open(fromString(vectors[type] ?? '', 'hex'))
    t.deepEqual(opened.ok ? withoutBytes(opened.message) : opened, withoutBytes(fullSample(type)), type)
  }
})

for (const file of readdirSync(GOLDEN_DIR))
  test(`the messages of ${file} still open, so stored envelopes do too`, (t) => {
    for (const [type, vector] of Object.entries(vectorsOf(file)))
      t.like(open(fromString(vector, 'hex')), { ok: true, message: { body: { type } } }, type)
  })

test('receipts, unit times and speed notes of 0.8.0 are read as they were signed', (t) => {
  const vectors = vectorsOf('0.8.0.json')
  for (const type of ['usageReceipt', 'receiptSignature', 'unitTime', 'speedNote'] as const) {
    const opened = open(fromString(vectors[type] ?? '', 'hex'))
    t.deepEqual(opened.ok ? withoutBytes(opened.message) : opened, withoutBytes(fullSample(type)), type)
  }
})

test('a Refusal has the bytes that it had in 0.8.0, so an outdated peer can read why it is refused', (t) => {
  t.is(toString(seal(fullSample('refusal')), 'hex'), vectorsOf('0.8.0.json')['refusal'] ?? '')
})

test('a message without its optional fields is decoded with defaults', (t) => {
  const body = wire.ResourceAdvert.encode({
    seq: 7,
    name: 'old',
    units: [],
    versions: { swarm: '0.0.1' },
    ttlMs: 1000
  }).finish()
  const opened = open(rebuild(body, 1))
  t.true(opened.ok)
  if (opened.ok && opened.message.body.type === 'resourceAdvert') {
    t.is(opened.message.body.name, 'old')
    t.deepEqual(opened.message.body.notes, {})
    t.is(opened.message.body.freeUnits, 0)
  }
})

test('unknown fields are preserved: the signature is valid and the bytes are passed on unchanged', (t) => {
  const known = wire.JobOffer.encode({ job: 'j-0011223344556677', attempt: 1, needs: { nodes: 1 } }).finish()
  const fromTheFuture = concat([known, Uint8Array.of(0xfa, 0x3f, 3, 1, 2, 3)])
  const bytes = rebuild(fromTheFuture, 2)
  const opened = open(bytes)
  t.true(opened.ok)
  if (opened.ok)
    t.deepEqual(sealEnvelope(opened.message, { network, sign: () => t.fail('signed anew') as never }), bytes)
})

test('a message without a required field is refused with the name of the field', (t) => {
  t.like(open(rebuild(wire.JobOffer.encode({ attempt: 1, needs: { nodes: 1 } }).finish(), 2)), {
    ok: false,
    field: 'jobOffer.job'
  })
  t.like(open(rebuild(wire.JobOffer.encode({ job: 'j-0011223344556677', attempt: 1 }).finish(), 2)), {
    ok: false,
    field: 'jobOffer.needs'
  })
  t.like(open(rebuild(wire.Ready.encode({ job: 'j-0011223344556677', attempt: 1, epoch: 3 }).finish(), 11)), {
    ok: false,
    field: 'ready.lease'
  })
})

test('another network, an unknown type, a foreign signature and wrong times are refused with the name of the field', (t) => {
  const bytes = seal(signedSample('bid'))
  t.like(open(bytes, wallMs, 'other'), { ok: false, field: 'network' })
  t.like(open(bytes, wallMs + 120_000), { ok: false, field: 'expiresAt' })
  t.like(open(bytes, wallMs - 120_000), { ok: false, field: 'issuedAt' })
  t.like(open(rebuild(new Uint8Array(0), 999)), { ok: false, field: 'type' })
  const foreign = sealEnvelope({ ...signedSample('bid'), from: alice }, { network, sign: (data) => mac(bob, data) })
  t.like(open(foreign), { ok: false, field: 'signature' })
})

test('an envelope with any changed byte is refused', (t) => {
  const bytes = seal(signedSample('leaseGrant'))
  for (let i = 0; i < bytes.length; i++) {
    const changed = new Uint8Array(bytes)
    changed[i] = (changed[i] ?? 0) ^ 1
    t.false(open(changed).ok, `byte ${i}`)
  }
})

test('a nested message with a wrong signature or type is refused', (t) => {
  const ready = samples.ready as Extract<Message, { type: 'ready' }>
  const forged = sealEnvelope(ready.lease, { network, sign: (data) => mac(alice, data) })
  t.like(open(seal({ ...signedSample('ready'), body: { ...ready, lease: { ...ready.lease, bytes: forged } } })), {
    ok: false,
    field: 'signature'
  })
  const grant = seal(signedSample('leaseGrant'))
  const body = wire.Ready.encode({ job: 'j-0011223344556677', attempt: 1, epoch: 3, lease: grant }).finish()
  t.like(open(rebuild(body, 11)), { ok: false, field: 'ready.lease' })
})

test('an expired nested message is still accepted', (t) => {
  const bytes = seal({ ...signedSample('started'), issuedAt: wallMs + 3_600_000, expiresAt: wallMs + 3_700_000 })
  t.true(open(bytes, wallMs + 3_600_000).ok)
})

test('an envelope that is too large is refused before its signature is checked', (t) => {
  const offer = samples.jobOffer as Extract<Message, { type: 'jobOffer' }>
  const bytes = seal({ ...signedSample('jobOffer'), body: { ...offer, name: 'x'.repeat(2000) } })
  t.like(open(bytes), { ok: false, field: 'jobOffer' })
})

test('invalid bytes give a value and no exception, and peekEnvelope verifies nothing', (t) => {
  for (const garbage of [
    new Uint8Array(0),
    Uint8Array.of(1, 2, 3),
    new Uint8Array(5000).fill(0xff),
    fromString('GET / HTTP/1.1')
  ]) {
    t.false(open(garbage).ok)
  }
  t.deepEqual(peekEnvelope(seal(signedSample('bid'))), { type: 'bid', from: bob })
  t.is(peekEnvelope(Uint8Array.of(1, 2, 3)), undefined)
})

test('a Commit has the same digest at its author, at its receivers and in every repeat', (t) => {
  const commit = signedSample('commit')
  const sealed = sealNested(commit, seal)
  const digest = bodyDigest(sealed, hash, seal)
  const opened = open(seal({ ...sealed, issuedAt: wallMs + 5 }))
  t.true(opened.ok)
  if (opened.ok) t.deepEqual(bodyDigest(opened.message, hash, seal), digest)
})

function rebuild(body: Uint8Array, type: number): Uint8Array {
  const payload = wire.Payload.encode({
    version: 1,
    network,
    type,
    from: bob,
    issuedAt: wallMs,
    expiresAt: wallMs + 1000,
    body
  }).finish()
  const signature = mac(bob, concat([fromString(`swarm/1/${network}/${type}/${payload.length}/`), payload]))
  return new Uint8Array(wire.Envelope.encode({ payload, signature }).finish())
}

/**
 * Values that would do harm in a path, a key or a terminal, with a message that contains them and the field that is
 * refused.
 */
const hostile: Array<[field: string, message: Partial<Message> & { type: MessageType }]> = [
  ...['../../etc/passwd', '__proto__', 'constructor', 'j-0011223344556677/1', 'J-0011223344556677', 'j-1'].map(
    (job): [string, { type: 'jobOffer'; job: string }] => ['jobOffer.job', { type: 'jobOffer', job }]
  ),
  ['heartbeat.job', { type: 'heartbeat', job: 'constructor' }],
  ['award.archive.sha256', { type: 'award', archive: { sha256: '../../../etc/cron.d/x', sizeBytes: 9 } }],
  ['commit.archive.sha256', { type: 'commit', archive: { sha256: 'AB'.repeat(32), sizeBytes: 9 } }],
  ['leaseEnd.output.sha256', { type: 'leaseEnd', output: { sha256: '/tmp/x', sizeBytes: 9 } }],
  ['result.log.sha256', { type: 'result', log: { sha256: '..', sizeBytes: 9 } }],
  [
    'result.outputs.blob.sha256',
    { type: 'result', outputs: [{ peer: bob, name: 'x', blob: { sha256: '../x', sizeBytes: 1 } }] }
  ],
  [
    'result.outputs.peer',
    { type: 'result', outputs: [{ peer: 'x/../..', name: 'x', blob: { sha256: 'ab'.repeat(32), sizeBytes: 1 } }] }
  ],
  ['result.lastReport.metrics', { type: 'result', lastReport: { number: 1, metrics: { '\u001b[2J': 1 }, step: 1 } }],
  ['result.outputs.peer', { type: 'result', holders: ['\u001b[2J'] }],
  ['tunnelOffer.publicKey', { type: 'tunnelOffer', publicKey: new Uint8Array(31) }],
  ['tunnelOffer.presharedKey', { type: 'tunnelOffer', presharedKey: new Uint8Array(33) }],
  ['tunnelAnswer.token', { type: 'tunnelAnswer', token: new Uint8Array(1) }],
  ['refusal.code', { type: 'refusal', code: 'busy\u001b[2J' }],
  ['leaseEnd.cause', { type: 'leaseEnd', cause: '__proto__' }],
  ['leaseEnd.cause', { type: 'leaseEnd', cause: 'constructor' }],
  ['refusal.code', { type: 'refusal', code: 'constructor' }],
  ['lease.units', { type: 'lease', units: ['toString'] }],
  ['result.outputs.peer', { type: 'result', holders: ['__proto__'] }],
  ['usageReceipt.provider', { type: 'usageReceipt', provider: 'constructor' }],
  ['leaseGrant.requester', { type: 'leaseGrant', requester: 'valueOf' }],
  [
    'finish.outcome.peer',
    {
      type: 'finish',
      outcome: { cause: 'failed', exitCode: 1, signal: '', peer: '__proto__', detail: '', lastLines: [] }
    }
  ],
  [
    'finish.outcome.cause',
    { type: 'finish', outcome: { cause: 'a\nb', exitCode: 0, signal: '', peer: '', detail: '', lastLines: [] } }
  ],
  [
    'finish.outcome.signal',
    {
      type: 'finish',
      outcome: { cause: 'failed', exitCode: 0, signal: '\u009b1m', peer: '', detail: '', lastLines: [] }
    }
  ],
  ['heartbeat.held.outcome', { type: 'heartbeat', held: { leftMs: 1 } }],
  [
    'heartbeat.held.outcome.cause',
    {
      type: 'heartbeat',
      held: { outcome: { cause: 'a\nb', exitCode: 0, signal: '', peer: '', detail: '', lastLines: [] }, leftMs: 1 }
    }
  ],
  ['lease.units', { type: 'lease', units: ['cpu:0', '\u001b]0;x'] }],
  ['sizeBytes', { type: 'award', archive: { sha256: 'ab'.repeat(32), sizeBytes: 2 ** 60 } }]
] as Array<[string, Partial<Message> & { type: MessageType }]>

for (const [field, { type, ...change }] of hostile) {
  test(`a ${type} is refused for its ${field}: ${JSON.stringify(change).slice(0, 80)}`, (t) => {
    const bytes = seal({ ...signedSample(type), body: { ...samples[type], ...change } as Message })
    t.like(open(bytes), { ok: false, field })
  })
}

test('a Commit may contain one for relays, but not an endless chain of them', (t) => {
  const nested = (depth: number): Signed<Commit> => ({
    ...signedSample('commit'),
    body: { ...(samples.commit as Commit), relayCommit: depth === 0 ? undefined : nested(depth - 1) }
  })
  t.true(open(seal(nested(1))).ok)
  t.like(open(seal(nested(10))), { ok: false, reason: 'is nested more than 4 times' })
})
