/**
 * A paid market in virtual time, in which a third of the providers cheat and take a new identity when they are caught.
 * It uses the production ranker, GPU benchmark check and trust rule, without messages, multi-node jobs or learned
 * speeds. The trust rule (`rule`) sets a ceiling on what a requester pays each provider, which rises with good jobs. A
 * provider's allowance is the unspent part of its ceiling. All providers claim the same GPU at the same price, so only
 * trust distinguishes them.
 */
import type { ReceivedBid } from '../../../protocol/market/bid.ts'
import { gpuCheck } from '../../../protocol/market/measured.ts'
import { exp } from '../../../protocol/math.ts'
import { costMicro } from '../../../protocol/payment/money.ts'
import * as rule from '../../../protocol/payment/trust.ts'
import { Purpose, Stream } from '../../../testnet/sim/math/random.ts'
import { bidOf, needsOf, ranker } from '../placement/market.ts'

const HOUR_MS = 3_600_000
const DAY_MS = 86_400_000
const PROVIDERS = 60
const REQUESTERS = 40
const NEWCOMERS = 8
const BIDS = 10
const LOAD = 0.4
const MODEL = 'rtx4090'
const NEEDS = needsOf('', 0)
const PRICE_MICRO = 400_000
/** The probability that a result check detects junk output. Otherwise the job counts as good. */
const DETECTION_PROBABILITY = 0.5
/** A provider that returns junk bills this multiple of the job's real duration, if its spending ceiling allows. */
const JUNK_BILLING_FACTOR = 2
/** The mean time for which each identity of a `sleeper` works honestly before it starts to return junk. */
const SLEEP_MS = 14 * DAY_MS
/** The slowdown of a `weak_gpu` provider, which really has an RTX 3090. */
const WEAK_GPU_SLOWDOWN = 1.6

/**
 * The kinds of cheater. `no_gpu` and `junk` always return junk. `weak_gpu` returns correct results from a slower GPU
 * model. A `sleeper` works honestly at first, and then returns junk.
 */
export const CHEATS = ['no_gpu', 'weak_gpu', 'junk', 'sleeper'] as const
type Kind = (typeof CHEATS)[number] | 'honest'

/** Assumes that the benchmark reaches a tenth of a GPU's rated teraflops. */
const TERAFLOPS: Record<Kind, number> = { no_gpu: 0.3, weak_gpu: 3.6, junk: 8.3, sleeper: 8.3, honest: 8.3 }

export interface PaidMarketOptions {
  seed: number
  /**
   * The requesters' defense against cheaters: `none`, a GPU `benchmark`, or `trust`, which adds the trust rule to the
   * benchmark. Result checks are the same with all three.
   */
  defense: 'none' | 'benchmark' | 'trust'
  meanJobHours: number
  /** Whether cheaters bid one micro-unit less than the others, which wins every tie. */
  undercuts: boolean
  /** Only the second half is measured. The newcomers join when it begins. */
  days: number
}

export interface PaidMarketResult {
  /** The share of all payments that each kind of provider earned. */
  shares: Record<Kind, number>
  /** The share of payments wasted on junk, or on the extra time of a slower GPU. */
  lost: number
  /**
   * The share of jobs that a spending ceiling stopped at an honest provider, or for which the user had to raise a
   * ceiling.
   */
  hindered: number
  /** The first day on which the newcomers earn half as much as other honest providers. Infinity if there is none. */
  newcomerDays: number
}

interface Account {
  record: rule.TrustRecord
  paidMicro: number
}

interface Provider {
  kind: Kind
  name: string
  /** When a `sleeper` starts to cheat. */
  wakesAt: number
  isBusy: boolean
  /** Each requester's history with this identity. */
  accounts: Map<number, Account>
}

interface Job {
  id: number
  requester: number
  /** What the remaining work costs at an honest provider. */
  leftMicro: number
  /** Whether the user declared the job's duration. */
  isDeclared: boolean
}

export function runPaidMarket(options: PaidMarketOptions): PaidMarketResult {
  return new PaidMarket(options).run()
}

class PaidMarket {
  readonly #options: PaidMarketOptions
  readonly #random: Stream
  readonly #providers: Provider[]
  readonly #newcomers: Provider[]
  readonly #halfMs: number
  /** The event queue, sorted with the latest event first. */
  readonly #eventQueue: Array<{ at: number; act: () => void }> = []
  readonly #earnedMicroByKind: Record<Kind, number> = { no_gpu: 0, weak_gpu: 0, junk: 0, sleeper: 0, honest: 0 }
  /** The daily earnings of honest providers during the measured half. */
  readonly #daily: Array<{ newcomers: number; others: number }>
  /** The IDs of the jobs that count toward the result's `hindered`. */
  readonly #hindered = new Set<number>()
  /** For each requester that has caught a cheater, until when it prefers providers with a record of good jobs. */
  readonly #preferProvenUntil: number[] = []
  #lostMicro = 0
  #identities = 0
  #now = 0

  constructor(options: PaidMarketOptions) {
    this.#options = options
    this.#random = new Stream(options.seed, Purpose.topology)
    this.#halfMs = (options.days * DAY_MS) / 2
    this.#daily = Array.from({ length: options.days / 2 }, () => ({ newcomers: 0, others: 0 }))
    this.#providers = Array.from(
      { length: PROVIDERS },
      (_, at): Provider => ({
        kind: at < PROVIDERS / 3 ? (CHEATS[at % CHEATS.length] as Kind) : 'honest',
        isBusy: false,
        ...this.#newIdentity()
      })
    ).filter((each) => options.defense === 'none' || passesBenchmark(each))
    this.#newcomers = this.#providers.slice(-NEWCOMERS)
  }

  run(): PaidMarketResult {
    const { seed, meanJobHours } = this.#options
    const workload = new Stream(seed, Purpose.workload)
    let id = 0
    let measuredJobs = 0
    const submit = (): void => {
      const workMs = Math.ceil(meanJobHours * HOUR_MS * exp(workload.normal() - 0.5))
      const requester = workload.below(REQUESTERS)
      if (this.#now >= this.#halfMs) measuredJobs++
      this.#place({ id: id++, requester, leftMicro: costMicro(PRICE_MICRO, workMs), isDeclared: id % 2 === 0 })
      this.#after((workload.exponential() * meanJobHours * HOUR_MS) / LOAD / PROVIDERS, submit)
    }
    submit()
    for (const newcomer of this.#newcomers)
      this.#after(this.#halfMs, () => Object.assign(newcomer, this.#newIdentity()))
    for (
      let next = this.#eventQueue.pop();
      next !== undefined && next.at < 2 * this.#halfMs;
      next = this.#eventQueue.pop()
    ) {
      this.#now = next.at
      next.act()
    }
    const total = Object.values(this.#earnedMicroByKind).reduce((sum, micro) => sum + micro)
    const establishedHonestCount = (2 * PROVIDERS) / 3 - NEWCOMERS
    const day = this.#daily.findIndex(
      ({ newcomers, others }) => newcomers / NEWCOMERS >= others / establishedHonestCount / 2
    )
    const shares = { ...this.#earnedMicroByKind }
    for (const kind of [...CHEATS, 'honest'] as const) shares[kind] /= total
    const hindered = this.#hindered.size / measuredJobs
    return { shares, lost: this.#lostMicro / total, hindered, newcomerDays: day < 0 ? Infinity : day + 1 }
  }

  #newIdentity(): Omit<Provider, 'kind' | 'isBusy'> {
    const wakesAt = this.#now + SLEEP_MS * (0.5 + this.#random.uniform())
    return { name: `p${this.#identities++}`, wakesAt, accounts: new Map() }
  }

  #after(ms: number, act: () => void): void {
    const at = this.#now + ms
    this.#eventQueue.splice(this.#eventQueue.findLastIndex((each) => each.at > at) + 1, 0, { at, act })
  }

  #account({ accounts }: Provider, { requester }: Job): Account {
    const account = accounts.get(requester) ?? { record: rule.NO_HISTORY, paidMicro: 0 }
    account.record = rule.withPayments(account.record, account.paidMicro, this.#now)
    accounts.set(requester, account)
    return account
  }

  #allowanceMicro(provider: Provider, job: Job): number {
    if (this.#options.defense !== 'trust') return Infinity
    const { record, paidMicro } = this.#account(provider, job)
    return rule.ceilingMicro(record, this.#now) - paidMicro
  }

  #bid({ name, kind }: Provider): ReceivedBid {
    const received = bidOf({ name, model: MODEL })
    received.bid.payment = { currency: 'USD', chain: 'base' }
    received.bid.priceMicroPerGpuHour = PRICE_MICRO - (this.#options.undercuts && kind !== 'honest' ? 1 : 0)
    return received
  }

  #place(job: Job): void {
    const free = this.#random.shuffle(this.#providers.filter((each) => !each.isBusy))
    const neededMicro = job.isDeclared ? job.leftMicro : costMicro(PRICE_MICRO, 60_000)
    const trusted: Provider[] = []
    for (const each of free)
      if (trusted.length < BIDS && this.#allowanceMicro(each, job) >= neededMicro) trusted.push(each)
    // If no provider's remaining allowance covers the job, the user raises the largest one for this job.
    const bidders =
      trusted.length > 0
        ? trusted
        : free.toSorted((a, b) => this.#allowanceMicro(b, job) - this.#allowanceMicro(a, job)).slice(0, 1)
    const bids = bidders.map((each) => this.#bid(each))
    const prefersProven = this.#options.defense === 'trust' && this.#now < (this.#preferProvenUntil[job.requester] ?? 0)
    const proven = prefersProven ? bidders.filter((each) => rule.isProven(this.#account(each, job).record)) : undefined
    const [best] = rule.unprovenLast(
      ranker.rank(bids, NEEDS, `j-${job.id}`),
      proven?.map(({ name }) => name)
    )
    const provider = bidders.find(({ name }) => name === best?.peer)
    if (provider === undefined) return this.#after(HOUR_MS / 6, () => this.#place(job))
    if (trusted.length === 0 && this.#now >= this.#halfMs) this.#hindered.add(job.id)
    this.#lease(provider, job, trusted.length === 0 ? job.leftMicro : this.#allowanceMicro(provider, job))
  }

  #lease(provider: Provider, job: Job, allowanceMicro: number): void {
    const { kind } = provider
    const isJunk = kind === 'no_gpu' || kind === 'junk' || (kind === 'sleeper' && this.#now >= provider.wakesAt)
    const costFactor = isJunk ? JUNK_BILLING_FACTOR : kind === 'weak_gpu' ? WEAK_GPU_SLOWDOWN : 1
    const wantedMicro = Math.round(job.leftMicro * costFactor)
    const micro = Math.min(wantedMicro, allowanceMicro)
    // A provider that returns junk watches the deposit, and reports success just before it runs out.
    const isCutShort = micro < wantedMicro && !isJunk
    const doneMicro = isJunk ? 0 : Math.floor(micro / costFactor)
    const day = this.#daily[Math.floor((this.#now - this.#halfMs) / DAY_MS)]
    if (day !== undefined) {
      this.#earnedMicroByKind[kind] += micro
      this.#lostMicro += micro - doneMicro
      if (kind === 'honest') day[this.#newcomers.includes(provider) ? 'newcomers' : 'others'] += micro
      if (kind === 'honest' && isCutShort) this.#hindered.add(job.id)
    }
    const account = this.#account(provider, job)
    account.paidMicro += micro
    account.record = rule.withPayments(account.record, account.paidMicro, this.#now)
    provider.isBusy = true
    this.#after((micro / PRICE_MICRO) * HOUR_MS, () => {
      provider.isBusy = false
      account.record = (isCutShort ? rule.afterCutShortJob : rule.afterGoodJob)(account.record, micro)
      const isCaught = isJunk && this.#random.uniform() < DETECTION_PROBABILITY
      if (isCaught) {
        Object.assign(provider, this.#newIdentity())
        this.#preferProvenUntil[job.requester] = this.#now + rule.PREFER_PROVEN_MS
      }
      // A job that was cut short resumes from a checkpoint.
      if (isCaught || isCutShort) this.#place({ ...job, leftMicro: job.leftMicro - doneMicro })
    })
  }
}

function passesBenchmark({ name, kind }: Provider): boolean {
  const limits = { ceilingsMicro: {}, newcomerMicro: 0, gpus: { [name]: { count: 1, teraflops: TERAFLOPS[kind] } } }
  return gpuCheck(limits, name, bidOf({ name, model: MODEL }).bid.units) === 'passed'
}
