import test from 'ava'
import { decodeRecords, encodeRecords } from '../journal.ts'
import type { Effect } from '../effects.ts'
import type { Message } from '../messages/messages.ts'
import { samples } from '../messages/_samples.ts'
import { programExits, Net } from './_net.ts'
import type { ProviderRecord } from './record.ts'
import { Bench, running } from './_bench.ts'
import { awardOf, commitOf, JOB, peers, REQUESTER, signedBy } from './_fixtures.ts'

const [a, b] = peers as [string, string, string]

test('a restart ends a hold, and the next epoch is higher', (t) => {
  const bench = new Bench()
  const { body } = bench.granted()
  bench.restart()
  t.is(bench.row()?.phase, 'over')
  t.is(bench.did('stopWork').length, 1)
  bench.hear(REQUESTER, commitOf([signedBy(bench.self, body)]))
  t.like(bench.sent('refusal')[0]?.body, { of: 'commit', code: 'hold-expired' })
  bench.feed({ type: 'command', command: { type: 'setProvider', settings: { ...new Bench().state.live.settings! } } })
  t.true(bench.granted({ attempt: 2 }).body.epoch > body.epoch)
})

test('a restart ends a running lease once its work is dead, billed for what was signed; LeaseEnd is repeated until acknowledged', (t) => {
  const bench = running()
  bench.wait(20_000).hear(REQUESTER, {
    type: 'leaseRenew',
    job: JOB,
    attempt: 1,
    epoch: bench.row()?.epoch ?? 0,
    number: 1,
    unitMs: 20_000
  })
  bench.wait(10_000).restart()
  t.is(bench.row()?.phase, 'stopping')
  t.deepEqual(bench.sent('leaseEnd'), [], 'not before the work is dead')
  t.like(bench.gang()?.outcome, { cause: 'driver-lost', peer: bench.self })
  bench.stopped()
  t.like(bench.sent('leaseEnd')[0]?.body, {
    cause: 'restarted',
    receipt: { body: { unitMs: 20_000, signedUnitMs: 20_000 } }
  })
  t.true(bench.wait(60_000).sent('leaseEnd').length > 3)
  const { epoch } = bench.about()
  bench.restart()
  t.is(bench.sent('leaseEnd').length, 1, 'across another restart too')
  bench.hear(REQUESTER, { type: 'leaseEndAck', job: JOB, attempt: 1, epoch, signature: undefined, dispute: '' })
  t.deepEqual(bench.wait(120_000).sent('leaseEnd'), [])
})

test('a lease from an old journal ends like any other, although its job’s id does not follow from a trace', (t) => {
  const old = 'j-00112233445566aa'
  const bench = new Bench()
  bench.job = old
  bench.journal.push(...decodeRecords<ProviderRecord>(encodeRecords(running().journal).replaceAll(JOB, old)))
  bench.restart()
  t.is(bench.row()?.phase, 'stopping')
  t.like(bench.stopped().sent('leaseEnd')[0], { to: REQUESTER, body: { job: old, cause: 'restarted' } })
  const { epoch } = bench.about()
  bench.hear(REQUESTER, { type: 'leaseEndAck', job: old, attempt: 1, epoch, signature: undefined, dispute: '' })
  t.is(bench.wait(600_000).row(), undefined)
})

test('after a restart while a lease is stopping, the stop is requested again and the cause is kept', (t) => {
  const bench = running()
  bench.hear(REQUESTER, { type: 'release', job: JOB, attempt: 1, cause: 'stopped' })
  bench.restart()
  t.is(bench.did('stopWork').length, 1)
  bench.stopped()
  t.is(bench.row()?.end?.cause, 'stopped')
})

test('if the lead restarts before Started, the attempt ends and nothing is billed', (t) => {
  const net = new Net(2)
  net.withhold = (effect) => effect.type === 'startWork'
  net.form()
  net.restart(b)
  t.like(net.node(b).gang()?.outcome, { cause: 'not-started', peer: b })
  t.deepEqual(net.phases(), ['ended', 'ended'])
  t.true(net.sent.every(({ body }) => body.type !== 'leaseEnd' || body.receipt === undefined))
})

test('if the lead restarts after Started, the attempt ends, and the result still has the outputs of the others', (t) => {
  const net = new Net(3)
  net.form()
  net.wait(5000)
  net.restart(b)
  t.deepEqual(net.phases(), ['ended', 'ended', 'ended'])
  t.is(net.did('startProgram').length, 1)
  t.like(net.last('result', b), { outcome: { cause: 'driver-lost', peer: b } })
})

/** The stages of a gang. Each is reached by withholding the reports that would lead to the next one. */
const stages: Array<[string, (net: Net) => void]> = [
  ['held', (net) => net.say(a, awardOf())],
  ['mesh', (net) => hold(net, ({ type }) => type === 'openTunnel')],
  ['forming', (net) => hold(net, ({ type }) => type === 'startWork')],
  ['running', (net) => void net.form()],
  ['stopping', (net) => finish(net, ({ type }) => type === 'stopWork')],
  ['keeping', (net) => finish(net, ({ type }) => type === 'keepOutputs')],
  ['serving', (net) => finish(net, () => false, true)],
  ['done', (net) => finish(net, () => false)]
]
function hold(net: Net, withhold: (effect: Effect) => boolean): void {
  net.withhold = withhold
  net.form()
  net.withhold = () => false
}
function finish(net: Net, withhold: (effect: Effect) => boolean, away = false): void {
  net.form()
  net.withhold = withhold
  net.away = away
  programExits(net, b)
  net.withhold = () => false
}

for (const [stage, reach] of stages) {
  for (const who of [a, b]) {
    test(`after a crash of ${who === a ? 'a member' : 'the lead'} at '${stage}' everything ends, and nothing starts twice`, (t) => {
      const net = new Net(2)
      reach(net)
      net.restart(who)
      net.away = false
      net.wait(180_000)
      for (const node of net.nodes.values()) {
        const phases = Object.values(node.state.table.leases).map(({ phase }) => phase)
        t.true(
          phases.every((phase) => phase === 'ended' || phase === 'over'),
          phases.join()
        )
        t.true(Object.values(node.state.table.gangs).every((gang) => gang.phase === 'closed'))
        t.deepEqual(Object.keys(node.state.table.copies), [])
      }
      t.true(net.did('startProgram').length <= 1)
      const before = net.sent.length
      net.wait(60_000)
      t.is(net.sent.length, before, 'nothing is repeated any more')
    })
  }
}

test('a message that is received again changes nothing, at any stage (I9)', (t) => {
  for (const [stage, reach] of stages) {
    const net = new Net(2)
    reach(net)
    const delivered = net.sent.slice()
    for (const [peer, node] of net.nodes) {
      for (const { from, to, body } of delivered.filter((sent) => sent.to === peer)) {
        const { length } = node.journal
        node.hear(from, body)
        t.is(node.journal.length, length, `${stage}: ${body.type} to ${to}`)
        t.deepEqual(
          [...node.did('startProgram'), ...node.did('startWork'), ...node.did('prepareWork'), ...node.did('joinMesh')],
          []
        )
      }
    }
  }
})

test('one Release closes a gang that has not started, and its duplicate writes nothing (I9)', (t) => {
  const bench = new Bench()
  const grant = bench.granted()
  const release = { type: 'release', job: JOB, attempt: 1, cause: 'not-started' } as const
  bench.prepared().hear(REQUESTER, commitOf([grant]))
  bench.hear(REQUESTER, release).stopped()
  const { length } = bench.journal
  bench.hear(REQUESTER, release)
  t.deepEqual(bench.journal.slice(length), [])
  t.is(bench.gang()?.phase, 'closed')
  t.is(bench.sent('withdrawn').length, 1)
})

test('reports with another epoch are dropped (I3)', (t) => {
  const bench = new Bench()
  bench.granted()
  const about = { lease: `${JOB}/1`, epoch: (bench.row()?.epoch ?? 0) - 1 }
  const before = bench.state
  const reports = [
    { type: 'prepared', publicKey: new Uint8Array(32), endpoints: [] },
    { type: 'tunnelOpen', peer: b },
    { type: 'tunnelUp', peer: b },
    { type: 'headListening' },
    { type: 'workReady' },
    { type: 'workFailed', cause: 'failed', detail: '', lastLines: [] },
    { type: 'stopped', output: undefined, log: undefined }
  ] as const
  for (const report of reports) {
    bench.report({ ...about, ...report } as never)
    t.is(bench.state, before)
    t.deepEqual(bench.events(), ['input:dropped'])
  }
})

test('no message, report or timer throws, at any stage and from any peer', (t) => {
  for (const [stage, reach] of stages) {
    for (const from of [a, b, REQUESTER, 'mallory']) {
      const net = new Net(2)
      reach(net)
      const node = net.node(b)
      const feedAll = (): void => {
        for (const sample of Object.values(samples)) {
          node.hear(from, sample)
          node.hear(from, { ...sample, ...('job' in sample ? { job: JOB, attempt: 1 } : {}) } as Message)
          node.hear(from, { ...sample, ...('job' in sample ? { job: '__proto__', attempt: 1 } : {}) } as Message)
        }
        for (const kind of [
          'phase',
          'lapse',
          'late',
          'orphan',
          'beat',
          'ready',
          'withdraw',
          'leaseEnd',
          'started',
          'finish',
          'result',
          'gang',
          'copy',
          'offer',
          'nonsense',
          '__proto__',
          'constructor'
        ]) {
          node.feed({ type: 'timer', key: `provider/${kind}/${JOB}/1/${a}` })
          node.feed({ type: 'timer', key: `provider/${kind}` })
        }
        for (const type of [
          'candidates',
          'unreachable',
          'resultFetched',
          'kept',
          'stopped',
          'programExited',
          'workReady',
          'prepared',
          'nonsense'
        ]) {
          node.report({
            type,
            job: JOB,
            attempt: 1,
            lease: `${JOB}/1`,
            epoch: node.row()?.epoch,
            outputs: [],
            missing: [],
            outcome: { cause: 'failed' }
          } as never)
        }
      }
      t.notThrows(feedAll, `${stage}, from ${from}`)
    }
  }
})
