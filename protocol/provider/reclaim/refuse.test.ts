import test from 'ava'
import { RefusalCode } from '../../messages/messages.ts'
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
