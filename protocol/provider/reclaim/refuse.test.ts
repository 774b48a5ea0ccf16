import test from 'ava'
import { ReasonCode, RefusalCode } from '../../messages/messages.ts'
import type { ProviderSettings } from '../../provider-settings.ts'
import { Bench } from '../_bench.ts'
import { alice, commitOf, gpu, named, NEEDS, SETTINGS } from '../_fixtures.ts'
import { queuedAttempts } from './refuse.ts'

function offer(bench: Bench, name: string, attempt = 1): Bench {
  const fields = { attempt, name: '', needs: NEEDS, addrs: [], oneIn: 0, waits: true }
  return bench.hear('dan', { type: 'jobOffer', ...fields, ...named(name, 'dan') })
}

/** The only GPU is leased, and two jobs of one user wait for it. */
function queued(): Bench {
  const bench = new Bench(alice, { ...SETTINGS, units: [gpu('gpu0')], friends: ['dan'] })
  bench.job = named('job', 'ben').job
  const grant = bench.granted(named('job', 'ben'), 'ben')
  bench.prepared().hear('ben', commitOf([grant], { job: bench.job }))
  bench.report({ type: 'workReady', ...bench.about() })
  return offer(offer(bench, 'first').wait(1), 'second')
}

function freed(bench: Bench): Bench {
  return bench.feed({ type: 'command', command: { type: 'endLeases', cause: 'withdrawn' } }).stopped()
}

const STATES: Array<[title: string, prepare: () => Bench]> = [
  ['waits', queued],
  ['has been called', () => freed(queued())]
]

for (const [title, prepare] of STATES)
  test(`a refused job that ${title} leaves the queue for good, and its user's other job stays`, (t) => {
    const bench = prepare().feed({ type: 'command', command: { type: 'refuseJob', job: named('first', 'dan').job } })
    t.like(offer(bench, 'first', 2).sent('refusal')[0], { body: { code: RefusalCode.notAllowed, field: 'job' } })
    t.deepEqual(
      queuedAttempts(bench.state).map(({ job }) => job),
      [named('second', 'dan').job]
    )
  })

function claiming(): Bench {
  const turn = { queuedAt: 0, sinceAt: 0, inUse: 0, claimInMs: 0 }
  const fields = { attempt: 1, name: '', needs: NEEDS, addrs: [], oneIn: 0, waits: true, turn }
  return queued().hear('dan', { type: 'jobOffer', ...fields, ...named('first', 'dan') })
}

function withSettings(bench: Bench, change: Partial<ProviderSettings>): Bench {
  const settings = { ...SETTINGS, units: [gpu('gpu0')], friends: ['dan'], ...change }
  return bench.feed({ type: 'command', command: { type: 'setProvider', settings } })
}

const EXCLUSIONS: Array<[title: string, change: Partial<ProviderSettings>]> = [
  ['a ban', { banned: ['dan'] }],
  ['an allow list without the user', { allow: ['ben'], friends: [] }]
]

for (const [title, change] of EXCLUSIONS)
  test(`${title} drops her queue entries and claims, and refuses each job once`, (t) => {
    const bench = withSettings(claiming(), change)
    t.deepEqual(queuedAttempts(bench.state), [])
    t.deepEqual(
      bench.sent('refusal').map(({ body }) => [body.job, body.code]),
      ['first', 'second'].map((name) => [named(name, 'dan').job, RefusalCode.notAllowed])
    )
  })

test('a former friend stays in the queue of an open machine, without her claim', (t) => {
  t.is(withSettings(claiming(), {}).state.live.queue?.claims.length, 1)
  const { queue } = withSettings(claiming(), { allow: ['*'], friends: [] }).state.live
  t.is(queue?.claims.length, 0)
  t.is(queue?.waiting.length, 2)
})

test('a lease that the owner ends says so', (t) => {
  const reasonCode = ReasonCode.endedByOwner
  const bench = queued().feed({ type: 'command', command: { type: 'endLeases', cause: 'withdrawn', reasonCode } })
  t.like(Object.values(bench.state.table.leases)[0]?.ending, { reasonCode, detail: 'its owner ended the job' })
})
