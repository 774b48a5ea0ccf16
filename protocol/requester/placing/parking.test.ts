import test from 'ava'
import type { Effect } from '../../effects.ts'
import { refusal } from '../../messages/make.ts'
import type { Refusal, Requirements } from '../../messages/messages.ts'
import { bidOf, JOB, Script, specOf, submitOf } from '../_script.ts'

const MINUTE_MS = 60_000
const PROVIDERS = Array.from({ length: 20 }, (_, index) => `p${index}`)

/** A requester whose lookups find `listed`. Providers are busy unless they are idle or offline. */
class Market extends Script {
  listed = PROVIDERS
  idle: string[] = []
  offline: string[] = []
  queue: NonNullable<Refusal['queue']> = { jobs: 5 }
  closed = {}
  readonly gossipMinutes: number[] = []
  readonly attemptsAt: Record<string, Set<number>> = {}

  submit(needs: Partial<Requirements> = {}, networkNodes = 500, waitMinutes = 600): this {
    this.report({ type: 'networkSize', nodes: networkNodes })
    return this.input(submitOf(specOf({ waitMs: waitMinutes * MINUTE_MS }, needs))).run(0.1)
  }

  /** Stops early once the job has providers or has ended. */
  run(minutes: number): this {
    this.#answer(this.effects)
    for (let ms = 0; ms < minutes * MINUTE_MS && ['offered', 'waiting'].includes(this.job().state); ms += 500)
      this.#answer(this.pass(500).effects)
    this.effects = []
    return this
  }

  /** How often the job is gossiped in the next minutes. */
  gossipIn(minutes: number): number {
    const before = this.gossipMinutes.length
    return this.run(minutes).gossipMinutes.length - before
  }

  #answer(effects: Effect[]): void {
    for (const effect of effects) {
      if (effect.type === 'publish') this.gossipMinutes.push(this.monoMs / MINUTE_MS)
      if (effect.type === 'lookup') this.#answer(this.candidates(this.listed).effects)
      if (effect.type !== 'send' || effect.body.type !== 'jobOffer' || this.offline.includes(effect.to)) continue
      this.attemptsAt[effect.to] = new Set(this.attemptsAt[effect.to]).add(effect.body.attempt)
      const busy = refusal('jobOffer', effect.body, { code: 'busy', final: false, retryAfterMs: MINUTE_MS })
      const answer = this.idle.includes(effect.to)
        ? bidOf({ attempt: effect.body.attempt })
        : { ...busy, ...this.closed, line: 5, queue: this.queue }
      this.#answer(this.receive(effect.to, answer).effects)
    }
  }
}

for (const nodes of [1, 4])
  test(`a waiting job for ${nodes} refreshes its queues each minute, and gossips ever more rarely`, (t) => {
    const market = new Market().submit({ nodes })
    t.is(market.gossipMinutes.length, 2, 'a sample, and then everybody')
    const { gossipMinutes, attemptsAt } = market.run(180)
    const pauses = gossipMinutes.slice(2).map((minute, index) => minute - gossipMinutes[index + 1]!)
    t.true(pauses[0]! >= 4 && pauses[0]! < 14 && pauses.at(-1)! >= 16, String(pauses))
    t.true(pauses.length >= 4 && pauses.every((pause) => pause < 50), String(pauses))
    t.true(attemptsAt['p0']!.size > 170)
    t.like(market.job().funnel, { seen: 20, matched: 20 })
  })

const NOT_PARKED: Record<string, (market: Market) => Market> = {
  'in a private network': (market) =>
    market.report({ type: 'paymentPolicy', monthlyLimit: undefined, isPrivate: true }).submit(),
  'among providers that know its requester': (market) =>
    Object.assign(market, { queue: { jobs: 5, place: 2 } }).submit(),
  'while too few providers exist': (market) => market.submit({ nodes: 21 }),
  'in a small network': (market) => market.submit({}, 40)
}

for (const [where, submit] of Object.entries(NOT_PARKED))
  test(`${where}, a waiting job gossips once a minute`, (t) => {
    t.is(submit(new Market()).gossipIn(5.5), 5)
  })

const REASONS_TO_SEARCH: Record<string, (market: Market) => unknown> = {
  'most of its providers have left': (market) => Object.assign(market, { offline: PROVIDERS.slice(5) }),
  'its providers close': (market) => Object.assign(market, { closed: { final: true, closure: { isPaused: true } } }),
  'its requester has slept': (market) => Object.assign(market, { wallMs: market.wallMs + 60 * MINUTE_MS }),
  'its requester restarts': (market) => market.restart(),
  'its requester can now pay': (market) =>
    market.report({ type: 'paymentPolicy', monthlyLimit: { currency: 'USD', micro: 1e6 }, isPrivate: false })
}

for (const [reason, cause] of Object.entries(REASONS_TO_SEARCH))
  test(`a parked job searches when ${reason}`, (t) => {
    const market = new Market().submit()
    t.is(market.gossipIn(1.2), 0)
    cause(market)
    t.not(market.gossipIn(1.2), 0)
  })

test('a restart searches before it settles for fewer members', (t) => {
  const market = new Market().running(['a', 'b'], specOf({}, { nodes: 2, minNodes: 1 }))
  market.offline = ['a', 'b']
  for (let second = 0; second < 900 && market.job().state === 'running'; second++) market.pass(1_000)
  t.is(market.run(2).job().restarts, 1)
  market.idle = ['p0', 'new']
  market.listed = [...PROVIDERS, 'new']
  t.deepEqual(market.run(1.2).job().awards.toSorted(), ['new', 'p0'])
})

test('a parked job starts on a provider that was away for a while', (t) => {
  const market = new Market().submit()
  Object.assign(market, { offline: ['p0'] }).run(1.2)
  t.is(Object.assign(market, { offline: [], idle: ['p0'] }).gossipIn(1.2), 0)
  t.deepEqual(market.job().awards, ['p0'])
})

test('a job that is alone in its queues keeps searching every few minutes', (t) => {
  t.true(
    Object.assign(new Market(), { queue: { jobs: 1 } })
      .submit()
      .run(30)
      .gossipIn(40) >= 3
  )
})

test('a parked job asks everybody before it gives up', (t) => {
  const market = new Market().submit({}, 500, 3)
  t.is(market.gossipIn(2.8), 0)
  t.is(market.gossipIn(1), 1)
  t.is(market.job().outcome?.cause, 'no-provider')
})

test('a provider that knows a parked job only from its search can call it', (t) => {
  const market = new Market().submit().run(1)
  market.idle = ['far']
  t.is(market.job().attempt, 2)
  t.deepEqual(market.receive('far', { type: 'free', job: JOB, attempt: 1 }).run(0.1).job().awards, ['far'])
})

test('a parked gang collects the providers that call it, without gossip', (t) => {
  const market = new Market().submit({ nodes: 2 })
  market.idle = ['far', 'near']
  for (const peer of market.idle) t.is(market.receive(peer, { type: 'free', job: JOB, attempt: 1 }).gossipIn(0.1), 0)
  t.deepEqual(market.job().awards.toSorted(), market.idle)
})

test('a gang that is called later searches for its other members', (t) => {
  const market = new Market().submit({ nodes: 2 }).run(3.3)
  market.idle = ['p0']
  t.is(market.receive('p0', { type: 'free', job: JOB, attempt: market.job().attempt }).gossipIn(0.1), 1)
})

test('a parked job stays in a queue that it learns of after the bidding', (t) => {
  const market = new Market().submit()
  const busy = refusal('jobOffer', market.job(), { code: 'busy', final: false })
  market.receive('host', { ...busy, line: 1, queue: { jobs: 1, place: 1 } }).run(2.5)
  t.is(market.attemptsAt['host']?.size, 2)
})

test('a new job skips the sample only if one like it has just had to queue', (t) => {
  const oneIn = (needs: Partial<Requirements>, sleptMs = 0) => {
    const market = new Market().submit()
    market.wallMs += sleptMs
    return market.input(submitOf(specOf({}, needs), 'j-1111111111111111')).event('job:offered')?.['oneIn']
  }
  t.deepEqual([oneIn({ archiveBytes: 9 }), oneIn({ memoryMib: 64 }), oneIn({}, 5 * MINUTE_MS)], [0, 7, 7])
})

test('a gang that waits despite many bids does not make other jobs ask everybody', (t) => {
  const market = Object.assign(new Market(), { idle: PROVIDERS.slice(5) }).submit({ nodes: 16 })
  t.like(market.input(submitOf(specOf(), 'j-1111111111111111')).event('job:offered'), { oneIn: 7 })
})
