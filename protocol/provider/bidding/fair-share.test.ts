import test from 'ava'
import { refusal } from '../../messages/make.ts'
import { type JobOffer, LEAVES_QUEUE_FIELD, type Requirements } from '../../messages/messages.ts'
import type { ProviderSettings } from '../../provider-settings.ts'
import { Bench, running } from '../_bench.ts'
import { alice, named, NEEDS, SETTINGS } from '../_fixtures.ts'
import { queuePositionsOf } from './places.ts'

const FRIENDLY: ProviderSettings = { ...SETTINGS, friends: ['anna', 'laptop', 'ben'] }

/** A provider with one GPU, which runs a job. */
const busy = (settings = FRIENDLY): Bench => running({}, new Bench(alice, settings, 1))

function offerOf(by: string, number: number, needs: Requirements = NEEDS): JobOffer {
  return { type: 'jobOffer', attempt: 1, name: '', needs, addrs: [], oneIn: 0, waits: true, ...named(`${number}`, by) }
}

function queue(bench: Bench, peers: readonly string[]): Bench {
  for (const [number, peer] of peers.entries()) bench.hear(peer, offerOf(peer, number)).wait(1)
  return bench
}

const order = ({ state, self, mono }: Bench): string[] =>
  [...queuePositionsOf({ state, options: { self }, at: { monoMs: mono, wallMs: mono } }).keys()].map(
    ({ requester }) => requester
  )

test('the machines of one friend have one share', (t) => {
  const bench = busy({ ...FRIENDLY, friendNames: { anna: 'anna', laptop: 'anna', ben: 'ben' } })
  t.deepEqual(order(queue(bench, ['anna', 'laptop', 'ben', 'ben'])), ['anna', 'ben', 'laptop', 'ben'])
})

test('members of a private network take turns, after the owner and friends', (t) => {
  const bench = busy()
  bench.report({ type: 'paymentPolicy', monthlyLimit: undefined, isPrivate: true })
  queue(bench, ['m1', 'm1', 'm1', 'm2', 'm2', 'ben', alice])
  t.deepEqual(order(bench), [alice, 'ben', 'm1', 'm2', 'm1', 'm2', 'm1'])
})

const MEMBERS = { a1: 'member:anna', a2: 'member:anna', a3: 'member:anna', b: 'member:ben' }

function busyInLab(): Bench {
  const bench = busy({ ...SETTINGS, memberNames: MEMBERS })
  bench.report({ type: 'paymentPolicy', monthlyLimit: undefined, isPrivate: true })
  return bench
}

test('a member with three machines gets the share of a member with one', (t) => {
  t.deepEqual(order(queue(busyInLab(), ['a1', 'a2', 'a3', 'b', 'b', 'b'])), ['a1', 'b', 'a2', 'b', 'a3', 'b'])
})

test("what a member's machines hold elsewhere counts together", (t) => {
  const bench = busyInLab()
  for (const [peer, inUse] of Object.entries({ a1: 2, a2: 2, b: 3 })) {
    const turn = { queuedAt: bench.mono, sinceAt: bench.mono, inUse }
    bench.hear(peer, { ...offerOf(peer, 0), turn }).wait(1)
  }
  t.deepEqual(order(bench), ['b', 'a1', 'a2'])
})

const USERS: Array<[string, Partial<ProviderSettings>]> = [
  ['a friend', { friends: ['a1', 'deputy', 'b'], friendNames: { a1: 'anna', b: 'ben' } }],
  ['a member of a private network', {}],
  ['a member of a managed network', { memberNames: MEMBERS }]
]

for (const [who, settings] of USERS)
  test(`${who} and her deputy have one share, with what they hold elsewhere`, (t) => {
    const open = (): Bench =>
      busy({ ...SETTINGS, ...settings, deputyUsers: { deputy: 'a1' } }).report({
        type: 'paymentPolicy',
        monthlyLimit: undefined,
        isPrivate: true
      })
    t.deepEqual(order(queue(open(), ['a1', 'deputy', 'b', 'b'])), ['a1', 'b', 'deputy', 'b'])
    const bench = open()
    for (const [peer, inUse] of Object.entries({ a1: 2, deputy: 2, b: 3 })) {
      const turn = { queuedAt: bench.mono, sinceAt: bench.mono, inUse }
      bench.hear(peer, { ...offerOf(peer, 0), turn }).wait(1)
    }
    t.deepEqual(order(bench), ['b', 'a1', 'deputy'])
  })

test('a friend learns her place, and a stranger only the length of the queue', (t) => {
  const bench = queue(busy(), ['anna', 'anna', 'anna'])
  t.deepEqual(bench.hear('eve', offerOf('eve', 0)).sent('refusal')[0]?.body.queue, { jobs: 4 })
  t.deepEqual(bench.hear('ben', offerOf('ben', 0)).sent('refusal')[0]?.body.queue, { jobs: 5, place: 2 })
})

test('when a job leaves, the others are told once, and nobody can remove the job of another', (t) => {
  const bench = queue(busy(), ['anna', 'ben']).wait(2_000)
  const leaving = refusal('free', offerOf('anna', 0), { code: 'superseded', field: LEAVES_QUEUE_FIELD })
  t.deepEqual(bench.hear('ben', leaving).wait(2_000).sent('refusal'), [])
  const told = bench.hear('anna', leaving).wait(2_000).sent('refusal')
  t.deepEqual(
    told.map(({ to, body }) => [to, body.queue]),
    [['ben', { jobs: 1, place: 1 }]]
  )
  t.deepEqual(bench.wait(2_000).sent('refusal'), [])
})

test('a job that does not wait is not queued, whatever its attempt', (t) => {
  const bench = busy().hear('anna', { ...offerOf('anna', 0), attempt: 2, waits: false })
  t.like(bench.sent('refusal'), [{ to: 'anna', body: { code: 'busy', queue: undefined, line: undefined } }])
  t.deepEqual(bench.state.live.queue?.waiting ?? [], [])
})

test('an offer by gossip is told its place with the next update, and is not queued unless it waits', (t) => {
  const bench = busy().hear('ben', { ...offerOf('ben', 1), attempt: 2, waits: false }, 'gossip')
  bench.hear('anna', offerOf('anna', 0), 'gossip').wait(2_000)
  t.like(bench.sent('refusal'), [{ to: 'anna', body: { queue: { jobs: 1, place: 1 } } }])
})
