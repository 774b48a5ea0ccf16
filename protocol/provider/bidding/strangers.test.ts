/** What a peer that only knows a job's id can learn from its members, and what a requester can pretend. */
import test from 'ava'
import { Bench, running } from '../_bench.ts'
import { awardOf, gpu, JOB, named, peers, REQUESTER, SETTINGS, signedBy, WALL_START } from '../_fixtures.ts'
import { samples } from '../../messages/_samples.ts'
import type { Message, Outcome } from '../../messages/messages.ts'
import { createRng } from '../../rng.ts'
import { Net, programExits } from '../_net.ts'

const [, b] = peers as [string, string]

test('a stranger learns nothing about a gang and changes nothing, whether it runs or has ended', (t) => {
  const net = new Net(2)
  net.form()
  const driver = net.node(b)
  const ask = (): void => {
    const { table } = driver.state
    for (const sample of Object.values(samples)) {
      if (!('job' in sample) || sample.type === 'award' || sample.type === 'jobOffer') continue
      const body = { ...sample, job: JOB, attempt: 1, epoch: driver.row()?.epoch ?? 1, count: 9 } as Message
      driver.hear('stranger', body)
      for (const effect of driver.effects.filter((each) => each.type === 'send')) {
        t.is(effect.body.type, 'refusal', `a ${body.type} is answered by a ${effect.body.type}`)
      }
    }
    t.deepEqual(driver.state.table, table)
    t.false(JSON.stringify(driver.state.live).includes('stranger'))
  }
  ask()
  programExits(net, b, 3)
  t.is(driver.gang()?.phase, 'closed')
  ask()
})

test('the holder of a copy refuses a Result with outputs that are not one of each member', (t) => {
  const net = new Net(2)
  net.form()
  const [holder] = peers as [string]
  const blob = { sha256: 'ab'.repeat(32), sizeBytes: 5 }
  const outcome: Outcome = { cause: 'succeeded', exitCode: 0, signal: '', peer: '', detail: '', lastLines: [] }
  const hear = (outputs: string[]): number => {
    const named = outputs.map((peer) => ({ peer, name: 'x', blob }))
    const log = { sha256: '', sizeBytes: 0 }
    const body = { type: 'result' as const, job: JOB, attempt: 1, outcome, outputs: named, log, holders: [b, holder] }
    return net.node(holder).hear(b, body).did('keepOutputs').length
  }
  t.is(hear([holder, b, 'stranger']), 0)
  t.is(hear([b, b]), 0)
  t.is(hear([holder, b]), 1)
})

test('a countersignature only counts if the requester signed this very receipt', (t) => {
  const bench = running()
  bench.mono += 10_000
  bench.hear(REQUESTER, { type: 'release', job: JOB, attempt: 1, cause: 'stopped' })
  bench.stopped(1, true)
  const end = bench.row()?.end
  const receipt = end?.receipt
  if (end === undefined || receipt === undefined) return t.fail('no receipt')
  const ack = (from: string, signedReceipt: typeof receipt): Message => ({
    type: 'leaseEndAck',
    job: JOB,
    attempt: 1,
    epoch: end.epoch,
    signature: signedBy(from, { type: 'receiptSignature', receipt: signedReceipt }),
    dispute: ''
  })
  const other = { ...receipt, body: { ...receipt.body, unitMs: 1 } }
  for (const message of [ack('stranger', receipt), ack(REQUESTER, other), ack(REQUESTER, { ...receipt, from: 'p9' })]) {
    bench.hear(REQUESTER, message)
    t.deepEqual(bench.events(), ['input:dropped'])
    t.is(bench.row()?.signature, undefined)
  }
  bench.hear(REQUESTER, ack(REQUESTER, receipt))
  t.true(bench.events().includes('receipt:countersigned'))
  return undefined
})

/** A provider with this many GPUs. */
function provider(count: number): Bench {
  return new Bench(peers[0], { ...SETTINGS, units: Array.from({ length: count }, (_, at) => gpu(`GPU-${at}`)) })
}

const jobOf = (at: number, by = REQUESTER) => named(`t-${at}`, by)

test('a requester has at most 4 holds that wait for a Commit, and others can still get one', (t) => {
  const bench = provider(8)
  for (let at = 0; at < 4; at++) bench.granted(jobOf(at))
  bench.hear(REQUESTER, awardOf(jobOf(4)))
  t.like(bench.sent('refusal')[0]?.body, { code: 'busy', field: 'holds', final: false })
  t.is(bench.hear('another', awardOf(jobOf(5, 'another'))).sent('leaseGrant').length, 1)
  bench.wait(15_000)
  t.is(bench.hear(REQUESTER, awardOf(jobOf(6))).sent('leaseGrant').length, 1)
})

test('a requester that takes and returns holds again and again is refused after 512, so their number is limited', (t) => {
  const { stateMachine, state: fresh } = provider(1)
  const rng = createRng(7)
  let state = fresh
  let granted = 0
  const hear = (body: Message): void => {
    const input = { type: 'message', message: signedBy(REQUESTER, body), via: 'direct' } as const
    const { records, effects } = stateMachine.decide(state, input, { monoMs: 5000, wallMs: WALL_START, rng })
    for (const record of records) state = stateMachine.apply(state, record)
    granted += effects.filter((effect) => effect.type === 'send' && effect.body.type === 'leaseGrant').length
  }
  for (let at = 0; at < 600; at++) {
    hear(awardOf(jobOf(at)))
    hear({ type: 'release', job: jobOf(at).job, attempt: 1, cause: 'released' })
  }
  t.is(granted, 512)
  t.is(Object.keys(state.table.leases).length, 512)
})
