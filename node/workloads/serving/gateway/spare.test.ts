import test, { type ExecutionContext } from 'ava'
import { Load } from '../../base/replicas/load.ts'
import type { Backend } from './backend.ts'
import { Spare } from './spare.ts'

/** One replica whose program answers one request at a time, on a clock of its own. */
function setUp(t: ExecutionContext) {
  const clock = { ms: 0 }
  const now = () => clock.ms
  const backend = { id: 'j-1', load: new Load(now) } as Backend
  const spare = new Spare(() => ({ maxRequests: 100, parallelRequests: 1 }), now)
  t.teardown(() => spare.close())
  const signal = new AbortController().signal
  const place = async () => await spare.place(() => [backend], signal)
  return { clock, backend, spare, place }
}

test('a batch gets further replicas if they work much longer than they take to start, and none once it is done', async (t) => {
  const { clock, spare, place } = setUp(t)
  const batch = { batch: 'batch_1', total: 1000, done: 0 }
  spare.join(() => batch)
  t.is(spare.replicas(60_000), 1, 'nobody knows yet how long a line takes')
  const first = await place()
  clock.ms += 1000
  first?.end(10)
  t.is(spare.replicas(60_000), 4)
  batch.done = 990
  t.is(spare.replicas(60_000), 1)
  t.is(spare.replicas(1000), 2)
  batch.done = 1000
  t.is(spare.replicas(1000), 0)
})

test('where people always ask, a line still gets a slot after a minute, and keeps it', async (t) => {
  const { clock, backend, spare, place } = setUp(t)
  backend.load.begin()
  spare.came(backend)
  const waiting = place()
  clock.ms += 59_000
  spare.next()
  t.is(backend.load.lines, 0)
  clock.ms += 2000
  spare.next()
  const line = await waiting
  t.is(line?.backend, backend)
  spare.came(backend)
  t.false(line?.lost.aborted)
})
