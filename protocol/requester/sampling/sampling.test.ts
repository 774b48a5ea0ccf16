import test from 'ava'
import type { Effect } from '../../effects.ts'
import { withTotalGpus } from '../../fit/total.ts'
import type { JobSpec } from '../../job-spec.ts'
import { refusal } from '../../messages/make.ts'
import type { Requirements } from '../../messages/messages.ts'
import { NO_CONTACTS } from '../audience.ts'
import { bidOf, JOB, needsOf, Script, specOf, submitOf, unit } from '../_script.ts'

const HOUR_MS = 3_600_000
const NEIGHBORS = ['n0', 'n1', 'n2']

/** A requester among busy providers. Lookup number `n` finds `s<n>-0`, `s<n>-1` and so on. */
class Market extends Script {
  idle: string[] = []
  prices: Record<string, number> = {}
  /** Idle providers that only gossip reaches. */
  hidden: string[] = []
  fitting = 5_000
  line = 1
  isFinal = false
  lookups = 0
  gossips = 0

  constructor(nodes = 1e9) {
    super()
    this.report({ type: 'networkSize', nodes })
  }

  submit(spec: Partial<JobSpec> = {}, needs: Partial<Requirements> = {}): this {
    return this.input(submitOf(specOf({ waitMs: HOUR_MS, ...spec }, needs)))
  }

  /** Stops early once the job has providers or has ended. */
  run(seconds = 10): this {
    this.#answer(this.effects)
    for (let ms = 0; ms < seconds * 1000 && ['offered', 'waiting'].includes(this.job().state); ms += 500)
      this.#answer(this.pass(500).effects)
    return this
  }

  #answer(effects: Effect[]): void {
    for (const effect of effects) {
      if (effect.type === 'lookup') this.#lookUp(effect)
      if (effect.type === 'publish') this.gossips++
      if (effect.type === 'publish') for (const peer of this.hidden) this.#bid(peer)
      if (effect.type !== 'send' || effect.body.type !== 'jobOffer' || effect.body.turn?.claimInMs) continue
      const busy = refusal('jobOffer', effect.body, { code: 'busy', final: this.isFinal, retryAfterMs: 60_000 })
      if (this.idle.includes(effect.to)) this.#bid(effect.to)
      else this.#answer(this.receive(effect.to, { ...busy, line: this.line }).effects)
    }
  }

  #bid(peer: string): void {
    const units = [{ ...unit, unit: 'GPU-0', model: 'a100' }]
    const bid = bidOf({ attempt: this.job().attempt, units, priceMicroPerGpuHour: this.prices[peer] ?? 0 })
    this.#answer(this.receive(peer, bid).effects)
  }

  #lookUp({ job, attempt, limit, withNeighbors }: Extract<Effect, { type: 'lookup' }>): void {
    const prefix = `s${++this.lookups}`
    if (withNeighbors) this.#answer(this.report({ type: 'neighbors', job, attempt, peers: NEIGHBORS }).effects)
    // Long enough for bidding to close on the neighbors' bids.
    this.#answer(this.pass(300).effects)
    const peers = Array.from({ length: Math.min(limit, this.fitting) }, (_, at) => {
      const peer = `${prefix}-${at}`
      return { peer, name: peer, price: { priceMicroPerGpuHour: this.prices[peer] ?? 9 } }
    })
    const counts = { seen: 5_000, matched: this.fitting, failed: [] }
    this.#answer(this.report({ type: 'candidates', job, attempt, peers, ...counts }).effects)
  }
}

function marketWith(change: Partial<Market>, nodes?: number): Market {
  return Object.assign(new Market(nodes), change)
}

function withContacts(change: Partial<typeof NO_CONTACTS>): Market {
  return new Market().report({ type: 'contacts', contacts: { ...NO_CONTACTS, ...change } })
}

const GOSSIPS_AT_ONCE: Record<string, () => Market> = {
  'in a network of a few hundred nodes': () => new Market(500).submit(),
  'in a private network': () =>
    new Market().report({ type: 'paymentPolicy', monthlyLimit: undefined, isPrivate: true }).submit(),
  'if its requester has a friend': () => withContacts({ friends: { anna: 'anna' } }).submit(),
  'if its requester has another machine': () => withContacts({ mine: ['desk'] }).submit(),
  'if it wants a number of bids': () => new Market().submit({ bidsWanted: 100 })
}

for (const [where, submit] of Object.entries(GOSSIPS_AT_ONCE))
  test(`a job gossips at once ${where}`, (t) => {
    t.true(submit().effects.some(({ type }) => type === 'publish'))
  })

test('a job takes the nearest idle neighbor without waiting for the lookup', (t) => {
  for (const nearest of NEIGHBORS) {
    const market = new Market().submit().report({ type: 'neighbors', job: JOB, attempt: 1, peers: NEIGHBORS })
    market.receive(nearest, bidOf()).pass(20)
    for (const peer of NEIGHBORS) if (peer !== nearest) market.receive(peer, bidOf())
    t.is(market.pass(80).job().awards[0], nearest)
  }
})

test('only the first jobs of a sweep ask the neighbors', (t) => {
  const market = new Market()
  const asksNeighbors = [1, 2, 3].map((digit) =>
    market
      .input(submitOf(specOf(), `j-${String(digit).repeat(16)}`))
      .effects.some((effect) => effect.type === 'lookup' && effect.withNeighbors)
  )
  t.deepEqual(asksNeighbors, [true, true, false])
})

test('while queues are short, a gang collects its members from several samples', (t) => {
  const idle = ['n1', 's1-3', 's3-7']
  const market = marketWith({ idle }).submit({}, { nodes: 3 }).run()
  t.deepEqual(market.job().awards.toSorted(), idle)
  t.like(market, { lookups: 3, gossips: 0 })
})

test('a total of GPUs is collected from several samples too', (t) => {
  const idle = ['n1', 's1-3', 's3-7']
  const market = marketWith({ idle }).submit({}, withTotalGpus(needsOf(), 3)).run()
  t.deepEqual(market.job().awards.toSorted(), idle)
  t.like(market, { lookups: 3, gossips: 0 })
})

test('a job queues after four samples, or after one if the queues are long', (t) => {
  t.like(marketWith({ line: 1 }).submit().run(), { lookups: 4, gossips: 0 })
  const market = marketWith({ line: 5 }).submit().run()
  t.like(market, { lookups: 1, gossips: 0 })
  t.is(market.job().state, 'waiting')
})

const MUST_GOSSIP: Record<string, () => Market> = {
  'needs a rare GPU that no lookup finds': () => marketWith({ fitting: 0 }).submit(),
  'needs a rare GPU whose listed providers are busy': () => marketWith({ fitting: 15, line: 5 }).submit(),
  'may not wait': () => marketWith({ line: 5 }).submit({ waitMs: 0 }),
  'is refused for good by its samples': () => marketWith({ isFinal: true }).submit()
}

for (const [situation, submit] of Object.entries(MUST_GOSSIP))
  test(`gossip finds a provider for a job that ${situation}`, (t) => {
    const market = Object.assign(submit(), { hidden: ['far'] })
    t.deepEqual(market.run().job().awards, ['far'])
  })

test('a job that prefers a low cost passes over its neighbors for a cheaper advert', (t) => {
  const market = marketWith({ idle: ['n0', 's1-4'], prices: { n0: 9, 's1-4': 1 } })
  t.is(market.submit({ prefer: 'cheap' }).run().job().awards[0], 's1-4')
  t.is(market.gossips, 0)
})

test('the share of searches that gossip falls as the network grows', (t) => {
  for (const nodes of [512, 2_048]) {
    const market = marketWith({ line: 5 }, nodes).submit({ waitMs: 1_000 * HOUR_MS })
    // A parked job searches after its requester has slept.
    for (let search = 0; search < nodes / 4; search++) market.run(62).wallMs += HOUR_MS
    const inNetwork = (market.gossips / market.lookups) * nodes
    t.true(inNetwork > 64 && inNetwork < 200, `as much gossip as ${inNetwork} of ${nodes} nodes`)
  }
})
