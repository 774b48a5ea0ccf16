import test from 'ava'
import { type Bid, NO_REQUIREMENTS, type Refusal, RefusalCode } from '../../messages/messages.ts'
import { bidOf, Script, specOf, submitOf } from '../_script.ts'
import { emptyLive, funnelOf } from '../state.ts'

test('for each kind of refusal the funnel has the number and an example', (t) => {
  const refusal = (change: Partial<Refusal>): Refusal =>
    ({
      of: 'jobOffer',
      code: RefusalCode.disk,
      field: 'dataBytes',
      asked: '30 MiB',
      have: '24 MiB',
      ...change
    }) as Refusal
  const refused = {
    a: refusal({}),
    b: refusal({ have: '10 MiB' }),
    c: refusal({ code: RefusalCode.draining, field: '' }),
    d: refusal({ of: 'award', code: RefusalCode.busy })
  }
  const funnel = funnelOf({ ...emptyLive(), refused }, 0, NO_REQUIREMENTS)
  t.deepEqual(funnel.refused, { [RefusalCode.disk]: 2, [RefusalCode.draining]: 1 })
  t.deepEqual(funnel.examples, { [RefusalCode.disk]: 'dataBytes: asked 30 MiB, have 24 MiB' })
  t.is(funnel.answered, 3)
})

/** A bid of one GPU, from a provider that may say its driver. */
function gpuBid(driver?: string): Bid {
  const { units, versions, ...bid } = bidOf()
  const gpus = units.map((unit) => ({ ...unit, unit: 'GPU-1', model: 'a100' }))
  return { ...bid, units: gpus, versions: driver === undefined ? versions : { ...versions, driver } }
}

test('providers that answer by gossip before the lookup is done count as seen and as fitting', (t) => {
  const received = { peer: 'amber-newt', bid: bidOf(), atMonoMs: 0 }
  const funnel = funnelOf({ ...emptyLive(), bids: { 'amber-newt': received } }, 1, NO_REQUIREMENTS)
  t.like(funnel, { seen: 1, matched: 1, asked: 0, answered: 1, bids: 1 })
})

test('a provider that bids without its driver is named in the funnel', (t) => {
  const gpus = { models: [], minMemoryGb: 0, maxMemoryGb: 0, count: 1, minDriver: '580' }
  const script = new Script().input(submitOf(specOf({}, { nodes: 1, gpus })))
  script.receive('p1', gpuBid('572.83')).receive('p2', gpuBid()).pass(5_000)
  const { funnel, outcome } = script.job()
  t.is(outcome?.cause, 'no-provider')
  t.like(funnel, { bids: 0, answered: 2, refused: { driver: 2 } })
  t.is(funnel.examples?.driver, 'needs driver 580, has 572.83')
})

test('a job whose packages need a driver takes providers that do not say theirs, and none whose driver is older', (t) => {
  const gpus = { models: [], minMemoryGb: 0, maxMemoryGb: 0, count: 1, minDriver: '580', driverIfKnown: true }
  const script = new Script().input(submitOf(specOf({}, { nodes: 1, gpus })))
  script.receive('old', gpuBid('572.83')).receive('silent', gpuBid()).pass(5_000)
  t.deepEqual(
    script.job().plan.map(({ peer }) => peer),
    ['silent']
  )
})

test('a pool whose providers bid with a driver that is too old for PTX is not asked for more', (t) => {
  const gpus = { models: [], minMemoryGb: 0, maxMemoryGb: 0, count: 1, ptx: { compute: '10.0', driver: '595' } }
  const script = new Script().input(submitOf(specOf({}, { nodes: 1, gpus })))
  const bid = gpuBid('580.1')
  const status = { idle: ['p1'], busy: [], room: 4, expectedMs: 1000, timeoutMs: 600_000, pending: '', problem: '' }
  script.receive('pool', { type: 'poolStatus', job: bid.job, attempt: bid.attempt, ...status })
  script.receive('p1', { ...bid, units: bid.units.map((unit) => ({ ...unit, compute: '12.0' })) }).pass(5_000)
  t.like(script.job(), {
    outcome: { cause: 'no-provider' },
    funnel: { examples: { driver: 'needs driver 595, has 580.1' } }
  })
})
