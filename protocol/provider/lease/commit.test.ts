import test from 'ava'
import { Bench } from '../_bench.ts'
import { bob, commitOf, REQUESTER, signedBy } from '../_fixtures.ts'

test('a Commit in time is journalled and answered by a Lease, and a repeated one by the same Lease', (t) => {
  const bench = new Bench()
  const grant = bench.granted()
  bench.mono += 14_999
  bench.hear(REQUESTER, commitOf([grant]))
  t.is(bench.records[0]?.type, 'provider/liveChanged', 'who was heard')
  t.true(bench.records.some(({ type }) => type === 'provider/leaseGranted'))
  const [lease] = bench.sent('lease')
  t.like(lease?.body, {
    units: ['GPU-0'],
    epoch: grant.body.epoch,
    ttlMs: 60_000,
    termMs: 3_600_000,
    requester: REQUESTER
  })
  const length = bench.journal.length
  bench.hear(REQUESTER, commitOf([grant]))
  t.deepEqual(bench.sent('lease')[0]?.body, lease?.body)
  t.is(bench.journal.length, length)
})

const grantOf = (bench: Bench) => bench.granted()
for (const [title, change, code, field] of [
  ['from another list', () => ({ members: [] }), 'not-member', 'members'],
  [
    'under an older epoch',
    (grant: ReturnType<typeof grantOf>) => ({
      members: commitOf([{ ...grant, body: { ...grant.body, epoch: 1 } }]).members
    }),
    'superseded',
    'members.grant.epoch'
  ],
  [
    'with a grant of another peer',
    (grant: ReturnType<typeof grantOf>) => ({
      members: [...commitOf([grant]).members, { peer: bob, index: 2, name: '', addrs: [], grant }]
    }),
    'bad-request',
    'members.grant'
  ],
  [
    'with a peer twice',
    (grant: ReturnType<typeof grantOf>) => ({ members: commitOf([grant, grant]).members }),
    'bad-request',
    'members'
  ],
  [
    'with an invalid index',
    (grant: ReturnType<typeof grantOf>) => ({
      members: commitOf([grant]).members.map((member) => ({ ...member, index: 0 }))
    }),
    'bad-request',
    'members.index'
  ],
  ['with another archive', () => ({ archive: { sha256: 'cd', sizeBytes: 1 } }), 'bad-request', 'archive'],
  ['with internet access that the Award did not have', () => ({ egress: 'internet' }), 'bad-request', 'egress'],
  ['with a head that is no member', () => ({ head: bob }), 'bad-request', 'head'],
  ['with a lead that is no member', () => ({ driver: bob }), 'bad-request', 'driver'],
  ['with a delegate that is no member', () => ({ delegates: [bob] }), 'bad-request', 'delegates'],
  [
    'with a longer term than its Award',
    () => ({ terms: { ...commitOf([]).terms, termMs: 3_600_001 } }),
    'term',
    'terms.termMs'
  ],
  [
    'that would block units unbilled for a day',
    () => ({ terms: { ...commitOf([]).terms, phaseTimeoutMs: 86_400_000 } }),
    'term',
    'terms.phaseTimeoutMs'
  ]
] as const) {
  test(`refuses a Commit ${title}`, (t) => {
    const bench = new Bench()
    const grant = bench.granted()
    bench.hear(REQUESTER, commitOf([grant], change(grant) as never))
    t.like(bench.sent('refusal')[0]?.body, { of: 'commit', code, field })
    t.is(bench.row()?.phase, 'held')
  })
}

test('a Commit from another peer, or without a hold, is refused', (t) => {
  const bench = new Bench()
  const grant = bench.granted()
  bench.hear('mallory', commitOf([grant]))
  t.like(bench.sent('refusal')[0]?.body, { of: 'commit', code: 'unknown' })
  bench.hear(REQUESTER, commitOf([signedBy(bench.self, { ...grant.body, attempt: 7 })], { attempt: 7 }))
  t.like(bench.sent('refusal')[0]?.body, { of: 'commit', code: 'unknown' })
})

test('a member shows relays the redacted Commit, and never the full one', (t) => {
  const redacted = new Uint8Array([1])
  for (const bytes of [redacted, undefined]) {
    const bench = new Bench()
    const grants = [bench.granted(), new Bench(bob).granted()]
    const relayCommit = bytes && { ...signedBy(REQUESTER, commitOf(grants)), bytes }
    const message = { ...signedBy(REQUESTER, commitOf(grants, { relayCommit })), bytes: new Uint8Array([2]) }
    bench.prepared().feed({ type: 'message', message, via: 'direct' })
    t.deepEqual(
      bench.did('joinMesh').map(({ commit }) => commit),
      [bytes]
    )
  }
})
