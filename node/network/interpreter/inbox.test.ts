import test from 'ava'
import type { Input } from '../../../protocol/inputs.ts'
import { openEnvelope, sealEnvelope } from '../../../protocol/messages/envelope.ts'
import type { Message } from '../../../protocol/messages/messages.ts'
import { PLAIN_PROGRAM } from '../../../protocol/messages/messages.ts'
import type { PeerState } from '../../../protocol/peer.ts'
import { isOfSharedAttempt } from '../../../protocol/shared-attempt.ts'
import { systemClock } from '../../core/clock.ts'
import { PeerClocks } from '../clocks.ts'
import { createIdentity, createVerify } from '../p2p/identity.ts'
import { ack, interpret, scripted } from './_fakes.ts'

const other = createIdentity()
const stranger = createIdentity()
const verify = createVerify()

test('an old message passes only if its signer delivers it, and only about an attempt that the signer takes part in', (t) => {
  const known = 'j-0123456789abcdef'
  const unknown = 'j-fedcba9876543210'
  const leases = { [`${known}/1`]: { requester: other.peer } }
  const state = { requester: { jobs: {} }, provider: { table: { leases, gangs: {}, copies: {} } } }
  const { interpreter } = interpret(
    scripted(() => ({})),
    { isTimeless: (_, message) => isOfSharedAttempt(state as unknown as PeerState, message) }
  )
  for (const issuedAt of [Date.now() - 7_200_000, Date.now() + 7_200_000]) {
    const sealed = (from: string, { sign }: typeof other, job: string = known, attempt = 1): Uint8Array => {
      const body = { type: 'statusAsk', job, attempt } as const
      return sealEnvelope({ from, issuedAt, expiresAt: issuedAt + 1000, body }, { network: 'test', sign })
    }
    const own = sealed(other.peer, other)
    t.is(interpreter.receive(own, other.peer, 'direct'), 'accept')
    t.is(interpreter.receive(own, stranger.peer, 'direct'), 'ignore', 'replayed by another peer')
    t.is(interpreter.receive(own, other.peer, 'gossip'), 'ignore')
    t.is(interpreter.receive(sealed(other.peer, stranger), other.peer, 'direct'), 'reject', 'signed by another key')
    t.is(interpreter.receive(sealed(stranger.peer, stranger), stranger.peer, 'direct'), 'ignore', 'no member')
    t.is(interpreter.receive(sealed(other.peer, other, unknown), other.peer, 'direct'), 'ignore', 'another job')
    t.is(interpreter.receive(sealed(other.peer, other, known, 2), other.peer, 'direct'), 'ignore', 'another attempt')
  }
})

test('received messages are checked for sender, network, signature and age, and gossip only brings offers', (t) => {
  const inputs: Input[] = []
  const { interpreter, learnt, events } = interpret(
    scripted((input) => {
      inputs.push(input)
      return {}
    })
  )
  const envelope = (
    body: Message,
    fields: { from?: string; network?: string; issuedAt?: number; ttlMs?: number } = {}
  ): Uint8Array => {
    const issuedAt = fields.issuedAt ?? Date.now()
    return sealEnvelope(
      { from: fields.from ?? other.peer, issuedAt, expiresAt: issuedAt + (fields.ttlMs ?? 1000), body },
      { network: fields.network ?? 'test', sign: other.sign }
    )
  }
  t.is(interpreter.receive(envelope(ack()), other.peer, 'direct'), 'accept')
  t.is(interpreter.receive(envelope(ack()), stranger.peer, 'direct'), 'reject', 'another peer delivered it')
  t.is(interpreter.receive(envelope(ack(), { network: 'other' }), other.peer, 'direct'), 'reject')
  t.is(
    interpreter.receive(envelope(ack(), { from: stranger.peer }), other.peer, 'direct'),
    'reject',
    'signed by another key'
  )
  t.is(
    interpreter.receive(envelope(ack(), { issuedAt: Date.now() - 60_000 }), other.peer, 'direct'),
    'ignore',
    'too old'
  )
  t.is(
    interpreter.receive(envelope(ack(), { issuedAt: Date.now() + 60_000 }), other.peer, 'direct'),
    'ignore',
    'from the future'
  )
  t.is(interpreter.receive(Uint8Array.of(1, 2, 3), other.peer, 'direct'), 'reject')
  t.is(interpreter.receive(envelope(ack()), other.peer, 'gossip'), 'reject', 'only offers are sent by gossip')
  const needs = {
    nodes: 1,
    gpus: undefined,
    cpus: 1,
    memoryMib: 1,
    region: '',
    maxPriceMicroPerGpuHour: 0,
    acceptClaimed: false,
    archiveBytes: 1,
    durationMs: 0,
    termMs: 1,
    ...PLAIN_PROGRAM,
    ray: '',
    python: ''
  }
  const body = {
    job: 'j-0000000000000002',
    attempt: 1,
    name: 'n',
    needs,
    addrs: ['/ip4/127.0.0.1/tcp/1'],
    trace: 't-1'
  }
  const offer = envelope({ ...body, type: 'jobOffer', oneIn: 100 })
  const toAll = envelope({ ...body, type: 'jobOffer', oneIn: 0 })
  for (const [bytes, of] of [
    [offer, 'to some'],
    [toAll, 'to all, after it']
  ] as const) {
    t.is(interpreter.receive(bytes, stranger.peer, 'gossip'), 'accept', of)
    t.is(interpreter.receive(bytes, stranger.peer, 'gossip'), 'ignore', 'the same offer again')
  }
  t.is(inputs.length, 3)
  t.deepEqual([...new Set(learnt)], [other.peer])
  t.like(events.recent().at(-1), {
    event: 'message:received',
    type: 'jobOffer',
    job: 'j-0000000000000002',
    trace: 't-1',
    via: 'gossip'
  })
  t.is(events.recent().filter(({ event }) => event === 'message:dropped').length, 7)
})

test('a message that is dropped for its time is answered once with this node’s time, and nobody counts for others', (t) => {
  const clocks = new PeerClocks(systemClock)
  const { interpreter, sent } = interpret(
    scripted(() => ({})),
    { clocks }
  )
  const at = Date.now() - 3_600_000
  const body: Message = { type: 'statusAsk', job: 'j-0011223344556677', attempt: 1 }
  const late = (from: typeof other): Uint8Array =>
    sealEnvelope({ from: from.peer, issuedAt: at, expiresAt: at + 60_000, body }, { network: 'test', sign: from.sign })
  t.is(interpreter.receive(late(other), stranger.peer, 'direct'), 'ignore', 'an old message of somebody else')
  t.is(clocks.view().verdict, 'unknown')
  t.is(interpreter.receive(late(other), other.peer, 'direct'), 'ignore')
  t.is(interpreter.receive(late(other), other.peer, 'direct'), 'ignore')
  t.like(clocks.view(), { verdict: 'unclear', peers: [{ peer: other.peer }] })
  t.deepEqual(
    sent.map(({ to }) => to),
    [other.peer]
  )
  const answer = openEnvelope(sent[0]?.bytes ?? new Uint8Array(), { network: 'test', wallMs: Date.now(), verify })
  t.like(answer, { ok: true, message: { body: { field: 'issuedAt', asked: new Date(at).toISOString() } } })
})
