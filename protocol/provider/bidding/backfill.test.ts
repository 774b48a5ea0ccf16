import test from 'ava'
import { CLAIM_MS, MAX_BUSY_MS } from '../../limits.ts'
import { refusal } from '../../messages/make.ts'
import { type JobOffer, LEAVES_QUEUE_FIELD, type Turn, WITHDRAWS_CLAIM_FIELD } from '../../messages/messages.ts'
import { Bench } from '../_bench.ts'
import { alice, awardOf, commitOf, gpu, named, NEEDS, SETTINGS, TERMS } from '../_fixtures.ts'
import { queuePositionsOf } from './places.ts'

const HOUR_MS = 3_600_000

interface Shape extends Partial<Turn> {
  gpus?: number
  nodes?: number
  hours?: number
  divisible?: boolean
  isService?: boolean
}

/** A provider with four GPUs. A job is named `user/anything`. */
class Machine extends Bench {
  constructor(network: 'private' | 'friends' | 'open' = 'private') {
    const units = [0, 1, 2, 3].map((index) => gpu(`GPU-${index}`))
    const friends = network === 'friends' ? ['dan', 'eva', 'fay'] : []
    super(alice, { ...SETTINGS, units, friends, maxTermMs: 168 * HOUR_MS })
    this.report({ type: 'paymentPolicy', monthlyLimit: undefined, isPrivate: network === 'private' })
  }

  offerOf(
    job: string,
    { gpus = 1, nodes = 1, hours = 24, isService = false, divisible = false, ...turn }: Shape = {}
  ): JobOffer {
    const needs = {
      ...NEEDS,
      nodes,
      isService,
      divisible,
      gpus: { ...NEEDS.gpus!, count: gpus },
      termMs: hours * HOUR_MS
    }
    const stated = { queuedAt: this.wall, sinceAt: this.wall, inUse: 0, ...turn }
    const ids = named(job, userOf(job))
    return { type: 'jobOffer', attempt: 1, name: '', needs, addrs: [], oneIn: 0, waits: true, ...ids, turn: stated }
  }

  ask(job: string, shape?: Shape): this {
    return this.wait(1).hear(userOf(job), this.offerOf(job, shape))
  }

  claim(job: string, shape: Shape): this {
    return this.ask(job, shape).ask(job, { claimInMs: 0, ...shape })
  }

  bidsFor(job: string, shape?: Shape): boolean {
    return this.ask(job, shape).sent('bid').length === 1
  }

  run(name: string, shape?: Shape): this {
    const { job, trace, needs } = this.offerOf(name, shape)
    this.job = job
    const grant = this.granted({ job, trace, needs }, userOf(name))
    this.prepared().hear(userOf(name), commitOf([grant], { job, trace, terms: { ...TERMS, termMs: needs.termMs } }))
    return this.report({ type: 'workReady', ...this.about() })
  }

  /** Returns who is called. */
  end(name: string): string[] {
    this.job = this.offerOf(name).job
    this.wait(1).hear(userOf(name), { type: 'release', job: this.job, attempt: 1, cause: 'stopped' })
    return this.stopped()
      .sent('free')
      .map(({ to }) => to)
  }
}

const userOf = (job: string): string => job.split('/')[0]!

for (const network of ['private', 'friends'] as const) {
  const claimed = (shape: Shape = {}): Machine =>
    new Machine(network).run('dan/0', { hours: 2 }).claim('eva/large', { gpus: 4, ...shape })

  test(`${network}: only a job that ends in time passes a claim, and the others learn that limit`, (t) => {
    const machine = claimed()
    t.is(machine.ask('fay/long', { hours: 3 }).sent('refusal')[0]?.body.backfillMs, 2 * HOUR_MS - 3)
    t.true(machine.bidsFor('fay/short', { hours: 1 }))
    t.true(machine.bidsFor(`${alice}/own`))
    t.deepEqual(machine.end('dan/0'), ['eva'])
  })

  test(`${network}: a claim ends when its job leaves, or its requester is silent`, (t) => {
    const leaving = refusal('free', claimed().offerOf('eva/large'), { code: 'superseded', field: LEAVES_QUEUE_FIELD })
    t.true(claimed().hear('eva', leaving).bidsFor('fay/0'))
    t.false(claimed().hear('dan', leaving).bidsFor('fay/0'))
    t.true(claimed().wait(CLAIM_MS).bidsFor('fay/0'))
  })

  test(`${network}: a claim survives five minutes without its requester, and short jobs still pass it`, (t) => {
    const gang = { gpus: 4, nodes: 2, claimInMs: 2 * HOUR_MS }
    const silentFor = (ms: number): Machine => new Machine(network).claim('eva/gang', gang).wait(ms)
    const machine = silentFor(MAX_BUSY_MS + 299_000)
    const at = { monoMs: machine.mono, wallMs: machine.wall }
    const queued = queuePositionsOf({ state: machine.state, options: { self: alice }, at })
    t.like([...queued.keys()], [{ requester: 'eva' }])
    t.false(machine.bidsFor('fay/long', { hours: 20 }))
    t.true(machine.bidsFor('fay/short', { hours: 1 }))
    t.true(silentFor(CLAIM_MS).bidsFor('fay/long', { hours: 20 }))
  })

  test(`${network}: GPUs that become free while the requester is away are hers when she returns`, (t) => {
    const machine = claimed()
    machine.end('dan/0')
    t.false(machine.wait(240_000).bidsFor('fay/long'))
    t.true(machine.bidsFor('eva/large', { gpus: 4 }))
  })

  test(`${network}: a withdrawal ends only the claim, and not that of a later attempt`, (t) => {
    const withdrawn = (machine: Machine, attempt = 1): Machine => {
      const request = { ...machine.offerOf('eva/large'), attempt }
      return machine.hear('eva', refusal('free', request, { code: 'superseded', field: WITHDRAWS_CLAIM_FIELD }))
    }
    t.true(withdrawn(claimed()).bidsFor('fay/0'))
    t.false(withdrawn(claimed(), 0).bidsFor('fay/0'))
    t.deepEqual(withdrawn(claimed()).end('dan/0'), ['eva'])
    const called = claimed()
    called.end('dan/0')
    t.false(withdrawn(called).bidsFor('fay/0'))
  })

  test(`${network}: a freed GPU goes to the one who holds the fewest`, (t) => {
    const machine = new Machine(network).run('dan/0', { gpus: 3 }).run('eva/0')
    t.deepEqual(machine.ask('dan/1', { inUse: 3 }).ask('eva/1', { inUse: 1 }).end('eva/0'), ['eva'])
  })

  test(`${network}: gangs go by rank alone, also the owner's`, (t) => {
    const gang = { gpus: 4, nodes: 2 }
    const machine = new Machine(network).claim('eva/gang', { ...gang, claimInMs: HOUR_MS })
    t.false(machine.bidsFor(`${alice}/later`, gang))
    t.true(machine.bidsFor('fay/earlier', { ...gang, sinceAt: machine.wall - HOUR_MS }))
  })
}

test('GPUs at other providers count only in a private network', (t) => {
  const called = (machine: Machine): string[] =>
    machine.run('fay/0', { gpus: 3 }).run('fay/1').ask('dan/0', { inUse: 5 }).ask('eva/0').end('fay/1')
  t.deepEqual(called(new Machine('private')), ['eva'])
  t.deepEqual(called(new Machine('friends')), ['dan'])
})

test('of two jobs that got a bid for the one spare GPU, only one gets it', (t) => {
  const machine = new Machine().run('dan/0', { gpus: 2, hours: 2 }).claim('eva/large', { gpus: 3 })
  t.true(machine.bidsFor('fay/0') && machine.bidsFor('fay/1'))
  const { job, trace, needs } = machine.run('fay/0').offerOf('fay/1')
  t.like(machine.hear('fay', awardOf({ job, trace, needs })).sent('refusal'), [{ body: { code: 'busy' } }])
})

test('a claim beyond the horizon keeps nothing free', (t) => {
  const passes = (hours: number): boolean =>
    new Machine().run('dan/0', { hours }).claim('eva/large', { gpus: 4 }).bidsFor('fay/0', { hours: 168 })
  t.deepEqual([72, 73].map(passes), [false, true])
})

test('a bid says how many GPUs stay free, except to a stranger', (t) => {
  const gpusLeft = (network: 'private' | 'friends' | 'open'): number | undefined =>
    new Machine(network).run('dan/0').ask('eva/0', { gpus: 2 }).sent('bid')[0]?.body.gpusLeft
  t.deepEqual([gpusLeft('private'), gpusLeft('friends'), gpusLeft('open')], [1, 1, undefined])
})

test('a stranger cannot claim, and learns no times', (t) => {
  const machine = new Machine('open').run('dan/0').claim('eva/large', { gpus: 4 })
  t.true(machine.bidsFor('fay/0'))
  t.like(machine.ask('eva/large', { gpus: 4 }).sent('refusal'), [{ body: { code: 'busy', startsInMs: undefined } }])
})

test('of two claims that were queued at the same time, one starts', (t) => {
  const machine = new Machine().run('dan/0')
  const large = { gpus: 4, queuedAt: machine.wall, sinceAt: machine.wall }
  t.deepEqual(machine.claim('eva/1', large).claim('eva/2', large).end('dan/0'), ['eva'])
})

test("a job that needs a service's GPU keeps nothing free, so the next replica starts", (t) => {
  const replica = { isService: true }
  t.true(new Machine().run('dan/0', replica).claim('eva/large', { gpus: 4 }).bidsFor('dan/1', replica))
})

test('a job that could not finish before the provider closes keeps nothing free', (t) => {
  const passes = (hours: number): boolean => {
    const machine = new Machine().run('dan/0', { hours: 10 })
    const settings = { ...machine.state.live.settings!, leasesEndAt: machine.wall + 12 * HOUR_MS }
    machine.feed({ type: 'command', command: { type: 'setProvider', settings } })
    return machine.claim('eva/large', { gpus: 4, hours }).bidsFor('fay/0')
  }
  t.deepEqual([1, 4].map(passes), [false, true])
})

test('a job behind a gang can start only after that gang has waited and run', (t) => {
  const machine = new Machine().claim('eva/gang', { gpus: 4, nodes: 2, claimInMs: 20 * HOUR_MS })
  t.is(machine.ask('fay/large', { gpus: 4 }).sent('refusal')[0]?.body.startsInMs, 44 * HOUR_MS - 1)
})

test('a map does not grow onto the idle GPU of a claim that it is about to yield to', (t) => {
  const worker = { divisible: true, inUse: 3 }
  const machine = new Machine().run('dan/0', worker).run('dan/1', worker).run('dan/2', worker)
  t.false(machine.claim('eva/large', { gpus: 2 }).bidsFor('dan/3', worker))
})

test("an absent requester's map keeps its GPUs only until the orphan timeout", (t) => {
  const machine = new Machine().run('dan/0', { gpus: 4, divisible: true }).wait(120_000)
  const leftMs = TERMS.orphanMs - 120_001
  t.is(machine.ask('eva/0').sent('refusal')[0]?.body.startsInMs, leftMs)
  t.true(machine.wait(leftMs).bidsFor('eva/0'))
})
