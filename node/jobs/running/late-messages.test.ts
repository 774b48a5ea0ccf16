import test from 'ava'
import type { LeaseEnd, Message, Signed } from '../../../protocol/messages/messages.ts'
import { sealEnvelope } from '../../../protocol/messages/envelope.ts'
import { createPeer, type PeerState } from '../../../protocol/peer.ts'
import { leaseEnd } from '../../../protocol/requester/_messages.ts'
import { JOB, Script, sha256, signed } from '../../../protocol/requester/_script.ts'
import type { ReceiptView } from '../job.ts'
import { LateMessages } from './late-messages.ts'
import { CHANNEL, channelTo, Payer } from '../../../protocol/requester/payment/_paying.ts'

const network = 'test'
const sign = (): Uint8Array => new Uint8Array(64)
const initial = createPeer({ self: 'me', hash: sha256, commitDigest: () => '' }).initial()

/** Gives a message to a node whose history knows `JOB`, and resolves with what became of it. */
async function hear(message: Signed<Message>, receipts: Array<Partial<ReceiptView>> = [], state: PeerState = initial) {
  const { promise, resolve } = Promise.withResolvers<{ answer?: Message; all?: Message[]; passed?: Signed<Message> }>()
  const all: Message[] = []
  const late = new LateMessages({
    network,
    verify: () => true,
    stateOf: () => state,
    history: { has: async (job) => job === JOB },
    receipts: {
      list: async function* () {
        yield* receipts as ReceiptView[]
      }
    },
    send: (_, answer) => {
      all.push(answer)
      resolve({ answer, all })
    },
    pass: (passed) => resolve({ passed })
  })
  return late.take(message) ? await promise : 'the state knows the job'
}

/** A LeaseEnd with a receipt, and how the requester's node keeps that receipt. */
function endOf(dispute = '') {
  const script = new Script().running(['p1']).pass(12_000)
  const message = signed('p1', leaseEnd(script, 'p1', {}, {}))
  script.receive('p1', message.body)
  const first = script.sent('leaseEndAck')[0]?.body
  const proof = first?.signature as Signed<Message>
  const bytes = sealEnvelope(proof, { network, sign })
  return { script, message, first, receipt: { attempt: 1, epoch: 7, provider: 'p1', dispute, bytes } }
}

test('a provider that was away gets the same signature again after the job was forgotten', async (t) => {
  const { message, first, receipt } = endOf()
  const heard = await hear(message, [{ ...receipt, epoch: 6 }, receipt])
  t.like(heard, { answer: { type: 'leaseEndAck', job: JOB, attempt: 1, epoch: 7, dispute: '' } })
  const { signature } = (heard as { answer: typeof first }).answer ?? {}
  t.like(signature?.body.receipt.body, first?.signature?.body.receipt.body as object)
})

test('it also gets the voucher for the end of a paid lease', async (t) => {
  const payer = new Payer(CHANNEL).running(['p1']).work(10).receipt(10_000)
  const message = signed('p1', leaseEnd(payer, 'p1', {}, payer.price))
  const state = { ...initial, requester: { ...payer.state, jobs: {} } }
  t.like(await hear(message, [endOf().receipt], state), { answer: { voucher: { totalMicro: 10_000 } } })
})

test('after a change of its payout address, it gets the vouchers of both channels', async (t) => {
  const payer = new Payer(CHANNEL).running(['p1']).work(10).receipt(10_000)
  const newer = {
    channel: { ...channelTo('p1'), receiver: '0xnew' },
    voucher: { totalMicro: 7, signature: 'mine' },
    currency: 'USD',
    signedMicro: 7,
    owedMicro: 7,
    balanceMicro: 9,
    isWithdrawing: false
  }
  const requester = payer.stateMachine.apply(payer.state, { type: 'requester/accounted', channels: { newer } })
  const message = signed('p1', leaseEnd(payer, 'p1', {}, payer.price))
  t.like(await hear(message, [endOf().receipt], { ...initial, requester: { ...requester, jobs: {} } }), {
    all: [{ voucher: { totalMicro: 10_000 } }, { voucher: { totalMicro: 7 } }]
  })
})

test('it gets the same reason again if its receipt was disputed, and a simple answer if it has none', async (t) => {
  const { message, receipt } = endOf('too much')
  t.like(await hear(message, [receipt]), { answer: { signature: undefined, dispute: 'too much' } })
  const without = signed('p1', { ...message.body, receipt: undefined } as LeaseEnd)
  t.like(await hear(without), { answer: { type: 'leaseEndAck', signature: undefined, dispute: '' } })
})

test('a late Finish or Result is acknowledged, so that the lead deletes its files', async (t) => {
  const outcome = { cause: 'succeeded', exitCode: 0, signal: '', peer: '', detail: '', lastLines: [] } as never
  t.like(await hear(signed('p1', { type: 'finish', job: JOB, attempt: 2, outcome })), {
    answer: { type: 'resultAck', job: JOB, attempt: 2 }
  })
})

test('the protocol gets messages about jobs that nobody knows, and about those in its state', async (t) => {
  const { message, receipt, script } = endOf()
  const unknown = signed('p1', { ...message.body, job: 'j-unknown' })
  t.deepEqual(await hear(unknown, [receipt]), { passed: unknown })
  t.deepEqual(await hear(message), { passed: message }, 'and about a lease whose receipt is not known')
  const state = { ...initial, requester: script.state }
  t.is(await hear(message, [receipt], state), 'the state knows the job')
})
