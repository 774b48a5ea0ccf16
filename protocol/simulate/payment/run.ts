/**
 * Runs a scenario with payments, and compares the final balances with the receipts. Labels such as I17 name the
 * invariants in protocol/README.md.
 */
import { sum } from '../../checker/payments.ts'
import type { PeerId, UsageReceipt } from '../../messages/messages.ts'
import { monthOf } from '../../payment/money.ts'
import { outgoingChannels, spending } from '../../requester/payment/accounts.ts'
import type { NodeExtension, SimNode } from '../node.ts'
import { type RunContext, type RunExtension, type RunOptions, type RunReport, simulate } from '../run.ts'
import { type ChainAccount, SimChain } from './chain.ts'
import { PaymentObserver } from './observer.ts'
import type { PaidScenario } from './plan.ts'
import { SimWallet, signerOf } from './wallet.ts'

/** Long enough for providers to forget their leases. */
const LAST_CLAIM_AFTER_MS = 3_600_000

export interface PaidReport extends RunReport {
  /** The receipts for money, as opposed to credits. */
  receipts: UsageReceipt[]
  accounts: ChainAccount[]
}

export function simulatePaid(scenario: PaidScenario, options: Omit<RunOptions, 'scenario' | 'extend'>): PaidReport {
  let payments: Payments | undefined
  const extend = (context: RunContext): Payments => (payments = new Payments(scenario, context))
  const report = simulate(scenario.seed, { ...options, scenario, extend })
  return { ...report, receipts: payments?.receipts ?? [], accounts: payments?.chain.accounts ?? [] }
}

class Payments implements RunExtension {
  readonly chain: SimChain
  readonly #observer: PaymentObserver
  readonly #wallets = new Map<PeerId, SimWallet>()
  readonly #scenario: PaidScenario
  readonly #context: RunContext

  constructor(scenario: PaidScenario, context: RunContext) {
    this.#scenario = scenario
    this.#context = context
    this.chain = new SimChain(context.kernel)
    this.#observer = new PaymentObserver(this.chain, scenario)
    for (const action of scenario.actions)
      context.kernel.after(action.atMs, () => this.#wallets.get(action.peer)?.act(action))
    for (const { atMs, peer, priceMicroPerGpuHour } of scenario.priceChanges ?? [])
      context.kernel.after(atMs, () => this.#wallets.get(peer)?.node.setPrice(priceMicroPerGpuHour))
  }

  get receipts(): UsageReceipt[] {
    return [...this.#observer.receipts.values()]
  }

  forNode(self: PeerId): NodeExtension {
    const plan = this.#scenario.wallets[self]
    return {
      ...(plan && !plan.isOffChain && { vouchers: signerOf(self, plan) }),
      start: (node) => {
        if (plan === undefined) return
        const wallet = this.#wallets.get(self) ?? new SimWallet(node, plan, this.chain, this.#context)
        this.#wallets.set(self, wallet)
        wallet.start(this.#scenario.isPrivate)
      },
      handle: (effect) => this.#wallets.get(self)?.handle(effect),
      observe: (input, decision) => this.#observer.observe(self, input, decision)
    }
  }

  /** Makes the final claims and checks the totals. The nodes restart first, so that only state on disk counts. */
  finish(): void {
    const { kernel, fail } = this.#context
    kernel.runUntil(kernel.now + LAST_CLAIM_AFTER_MS)
    for (const { node } of this.#wallets.values()) {
      node.crashAtEffects.clear()
      node.crash(0)
    }
    kernel.runUntil(kernel.now + 1_000)
    for (const wallet of this.#wallets.values()) wallet.claim()
    for (const { lease, requester } of this.#observer.leases)
      if (!this.#wallets.has(requester)) fail(`I17 ${requester} has no limit, and got the paid lease ${lease}`)
    for (const { job, spec } of this.#scenario.jobs) {
      const billed = totalOf(this.receipts.filter((receipt) => receipt.job === job))
      if (billed > (spec.maxCostMicro ?? Infinity)) fail(`I17 ${job} cost ${billed}, above its ${spec.maxCostMicro}`)
    }
    for (const { node } of this.#wallets.values()) {
      for (const provider of this.#wallets.keys()) this.#checkClaims(node.self, provider)
      this.#checkAccounts(node)
    }
  }

  /** A requester's own accounts must agree with the receipts too, or its next job would pay the difference. */
  #checkAccounts({ self, state }: SimNode): void {
    const receipts = this.receipts.filter(({ requester }) => requester === self)
    const owed = sum(outgoingChannels(state.requester).map(({ owedMicro }) => owedMicro))
    const spent = sum(spending(state.requester).map(({ micro }) => micro))
    if (owed !== totalOf(receipts.filter(isOnChain)) || spent < totalOf(receipts))
      this.#context.fail(`${self} has booked ${spent}, ${owed} in channels, for receipts of ${totalOf(receipts)}`)
    const statements = receipts.filter((receipt) => !isOnChain(receipt))
    for (const month of new Set(statements.map(({ endedAt }) => monthOf(endedAt)))) {
      const billed = totalOf(statements.filter(({ endedAt }) => monthOf(endedAt) === month))
      const counted = spending(state.requester).find((each) => each.month === month)?.micro ?? 0
      if (counted < billed) this.#context.fail(`${self} has booked ${counted} in ${month}, for statements of ${billed}`)
    }
  }

  #checkClaims(requester: PeerId, provider: PeerId): void {
    const isOfPair = (each: { requester: PeerId; provider: PeerId }): boolean =>
      each.requester === requester && each.provider === provider
    const billed = totalOf(this.receipts.filter(isOfPair).filter(isOnChain))
    const claimed = this.chain.accounts.find(({ channel }) => isOfPair(channel))?.funds.claimedMicro ?? 0
    const cheats = this.#scenario.wallets[requester]?.cheat !== undefined
    if (claimed > billed || (claimed < billed && !cheats))
      this.#context.fail(`${requester} has paid ${provider} ${claimed} for receipts of ${billed}`)
  }
}

function isOnChain({ payment }: UsageReceipt): boolean {
  return payment?.chain !== undefined
}

export function totalOf(receipts: UsageReceipt[]): number {
  return sum(receipts.map(({ amountMicro }) => amountMicro))
}
