import test from 'ava'
import { LEAVES_QUEUE_FIELD, type Requirements } from '../../messages/messages.ts'
import { refusal } from '../../messages/make.ts'
import { Bench } from '../_bench.ts'
import { alice, commitOf, gpu, named, NEEDS, SETTINGS } from '../_fixtures.ts'

const needsOf = (count: number, nodes = 1): Requirements => ({ ...NEEDS, nodes, gpus: { ...NEEDS.gpus!, count } })
const jobOf = (peer: string): string => named('job', peer).job

/** Four GPUs, on which these peers got their leases in this order. `laptop` is the owner's. */
function busy(holders: Record<string, number>): Bench {
  const units = [0, 1, 2, 3].map((index) => gpu(`gpu${index}`))
  const bench = new Bench(alice, { ...SETTINGS, units, owners: ['laptop'], friends: ['friend'] })
  for (const [peer, count] of Object.entries(holders)) {
    bench.job = jobOf(peer)
    const grant = bench
      .wait(1)
      .granted({ ...named('job', peer), needs: { ...needsOf(count), divisible: peer.startsWith('map') } }, peer)
    bench.prepared().hear(peer, commitOf([grant], { job: bench.job }))
    bench.report({ type: 'workReady', ...bench.about() })
  }
  return bench
}

function offer(bench: Bench, peer: string, needs: Requirements, attempt = 1): Bench {
  const fields = { attempt, name: '', needs, addrs: [], oneIn: 0, waits: true }
  return bench.hear(peer, { type: 'jobOffer', ...fields, ...named('job', peer) })
}

/** Returns the peers whose jobs it stops. */
function reclaim(bench: Bench, peer = 'laptop'): string {
  bench.feed({ type: 'command', command: { type: 'reclaim', job: jobOf(peer) } })
  return bench
    .did('stopWork')
    .map(({ lease }) => bench.state.table.leases[lease]!.requester)
    .sort()
    .join('')
}

/** Returns the peers that are called once this one's job has stopped. */
function stopped(bench: Bench, peer: string): string[] {
  bench.job = jobOf(peer)
  return bench
    .stopped()
    .sent('free')
    .map(({ to }) => to)
}

const CHOICES: Array<[title: string, holders: Record<string, number>, needs: Requirements, stopped: string]> = [
  ['the youngest guest', { a: 1, b: 1, c: 1, d: 1 }, needsOf(1), 'd'],
  ['the smaller guest', { a: 1, b: 3 }, needsOf(1), 'a'],
  ['map workers before any job', { map1: 1, map2: 1, a: 2 }, needsOf(2), 'map1map2'],
  ['one guest rather than two', { a: 2, b: 1, c: 1 }, needsOf(2), 'a'],
  ['only what the free GPUs lack', { a: 1, b: 1, c: 1 }, needsOf(3), 'bc'],
  ['nobody if her own job is in the way', { [alice]: 2, a: 2 }, needsOf(3), ''],
  ['nobody for a job that never fits', { a: 4 }, needsOf(5), ''],
  ['nobody for a job that needs other providers', { a: 4 }, needsOf(1, 2), '']
]

for (const [title, holders, needs, expected] of CHOICES)
  test(`an owner stops ${title}, also if she asks twice`, (t) => {
    const bench = offer(busy(holders), 'laptop', needs)
    t.is(reclaim(bench), expected)
    t.is(reclaim(bench), '')
  })

test("nobody is stopped for a friend's job", (t) => {
  t.is(reclaim(offer(busy({ a: 4 }), 'friend', needsOf(1)), 'friend'), '')
})

test('nobody gets the GPUs that become free before the last guest has stopped', (t) => {
  const bench = offer(offer(busy({ a: 2, b: 2 }), 'friend', needsOf(1)), 'laptop', needsOf(4))
  reclaim(bench)
  t.deepEqual(stopped(bench, 'a'), [])
  t.deepEqual(offer(bench.wait(20_000), 'friend', needsOf(1), 2).sent('bid'), [])
  t.deepEqual(stopped(bench, 'b'), ['laptop'])
  t.deepEqual(offer(bench, 'friend', needsOf(1), 3).sent('bid'), [])
  t.is(offer(bench, 'laptop', needsOf(4), 2).sent('bid').length, 1)
})

test('the GPUs are not kept for a job that has left the queue', (t) => {
  const bench = offer(offer(busy({ a: 4 }), 'friend', needsOf(1)), 'laptop', needsOf(4))
  reclaim(bench)
  bench.hear(
    'laptop',
    refusal('free', { job: jobOf('laptop'), attempt: 1 }, { code: 'superseded', field: LEAVES_QUEUE_FIELD })
  )
  t.deepEqual(stopped(bench, 'a'), ['friend'])
})
