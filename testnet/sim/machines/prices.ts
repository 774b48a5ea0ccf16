/**
 * Dynamic provider pricing. Each provider periodically raises its price if its GPU utilization was above 50%, and
 * otherwise lowers it. The further its earnings fall below the minimum, the more likely it is to stop offering. Leaving
 * is probabilistic, because otherwise any oversupply would make all providers leave at once.
 */
import type { LogLine } from '../../../protocol/checker/checker.ts'
import { Purpose } from '../math/random.ts'
import type { World } from '../part.ts'
import type { Change } from '../scenario/modules.ts'
import type { PricesSpec } from '../scenario/scenario.ts'
import { leaseKey } from './job-metrics.ts'
import type { MachineNode } from './node.ts'

/** The id of the random stream that decides when each provider reviews its earnings, and whether it then leaves. */
const REVIEWS_STREAM_ID = -307
/** The utilization above which a provider raises its price. */
const TARGET_UTILIZATION = 0.5

/** The simulation services that price reviews use. */
export interface PricesHost {
  machine(node: number): MachineNode
  later(afterMs: number, then: () => void): void
  /** Stops a node from offering its GPUs. Its existing leases continue. */
  withdraw(node: number): void
}

/** A provider's usage since its last price review. Time does not count while the provider is offline. */
interface Account {
  /** The identity that owns this account. A new identity may replace the node. */
  identity: number
  isOnline: boolean
  /** The time up to which `onlineMs` and `leasedMs` are accrued. */
  countedToMs: number
  onlineMs: number
  /** Time that its GPUs were leased, in GPU ms. */
  leasedMs: number
  /** Open leases, with their number of GPUs. */
  openLeases: Map<string, number>
  /** The online time required before the next review. */
  reviewAfterMs: number
  /** When the next review is due if the provider stays online. Infinity while it is offline. */
  reviewAtMs: number
}

export class Prices {
  readonly #spec: PricesSpec
  readonly #world: World
  readonly #host: PricesHost
  readonly #accounts = new Map<number, Account>()

  /** @param providers nodes that offer GPUs when the run begins */
  constructor(spec: PricesSpec, world: World, host: PricesHost, providers: readonly number[]) {
    this.#spec = spec
    this.#world = world
    this.#host = host
    for (const node of providers) this.#openAccount(node, (1 + this.#random()) * spec.everyMs)
  }

  /** Reads a line of a provider's event log. */
  add(line: LogLine, node: number): void {
    const account = this.#accounts.get(node)
    if (account === undefined) return
    const key = leaseKey(line, node)
    if (line.event === 'lease:granted') {
      this.#accrue(account)
      account.openLeases.set(key, Array.isArray(line['units']) ? line['units'].length : 0)
    } else if (line.event === 'lease:ended') {
      this.#accrue(account)
      account.openLeases.delete(key)
    }
  }

  onChange(node: number, change: Change): void {
    const account = this.#accounts.get(node)
    if (account === undefined) return
    if (account.identity !== this.#world.identity[node]) return this.#openAccount(node, this.#spec.everyMs)
    this.#accrue(account)
    account.isOnline = change === 'up' || change === 'resume'
    // The leases of a node end when it stops, but not when it only hangs.
    if (change !== 'hang' && change !== 'resume') account.openLeases.clear()
    this.#schedule(node, account)
  }

  #openAccount(node: number, reviewAfterMs: number): void {
    const account: Account = {
      identity: this.#world.identity[node] as number,
      isOnline: this.#world.online[node] === 1,
      countedToMs: Math.max(this.#world.kernel.now, this.#world.scenario.phases.initMs),
      onlineMs: 0,
      leasedMs: 0,
      openLeases: new Map(),
      reviewAfterMs,
      reviewAtMs: Infinity
    }
    this.#accounts.set(node, account)
    this.#schedule(node, account)
  }

  /** Accrues the time since the last call, if the provider was online. */
  #accrue(account: Account): void {
    const ms = Math.max(0, this.#world.kernel.now - account.countedToMs)
    account.countedToMs += ms
    if (!account.isOnline) return
    account.onlineMs += ms
    for (const gpus of account.openLeases.values()) account.leasedMs += gpus * ms
  }

  #schedule(node: number, account: Account): void {
    const { isOnline, countedToMs, reviewAfterMs, onlineMs } = account
    account.reviewAtMs = isOnline ? countedToMs + reviewAfterMs - onlineMs : Infinity
    if (isOnline) this.#host.later(account.reviewAtMs - this.#world.kernel.now, () => this.#review(node))
  }

  #random(): number {
    return this.#world.stream(Purpose.protocol, REVIEWS_STREAM_ID).uniform()
  }

  #review(node: number): void {
    const account = this.#accounts.get(node)
    if (account === undefined) return
    // This timer is stale: the provider was offline in the meantime, which postponed its review.
    if (this.#world.kernel.now < account.reviewAtMs) return
    this.#accrue(account)
    const { everyMs, step, leastMicroPerGpuHour } = this.#spec
    const machine = this.#host.machine(node)
    const { offering, units, priceMicroPerGpuHour: price } = machine.settings
    // A provider that has left keeps its account, because a new identity with GPUs may replace it later.
    if (offering) {
      const utilization = account.leasedMs / (units.length * account.onlineMs)
      if (utilization * price < this.#random() * leastMicroPerGpuHour) {
        this.#world.metrics.count('providers_left')
        this.#host.withdraw(node)
      } else {
        const newPrice = Math.max(
          1,
          Math.round(utilization > TARGET_UTILIZATION ? price * (1 + step) : price / (1 + step))
        )
        machine.settings = { ...machine.settings, priceMicroPerGpuHour: newPrice }
        machine.input({ type: 'command', command: { type: 'setProvider', settings: machine.settings } })
        this.#world.metrics.series('gpu_price', newPrice / 1e6)
      }
    }
    Object.assign(account, { onlineMs: 0, leasedMs: 0, reviewAfterMs: everyMs })
    this.#schedule(node, account)
  }
}
