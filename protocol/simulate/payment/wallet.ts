/** A simulated node's wallet. */
import type { Effect } from '../../effects.ts'
import type { Report } from '../../inputs.ts'
import {
  type Channel,
  type ChannelEffect,
  channelKey,
  type VoucherSigner,
  WITHDRAW_DELAY_MS
} from '../../payment/channel.ts'
import { incomingChannels, isDepositNeeded } from '../../provider/channels.ts'
import { EPOCH_AT } from '../clock.ts'
import type { SimNode } from '../node.ts'
import type { RunContext } from '../run.ts'
import { isValid, type SimChain, voucherFor } from './chain.ts'
import { addressOf } from './observer.ts'
import { CHAIN, CURRENCY, type WalletAction, type WalletPlan } from './plan.ts'

const READ_MS = 300
const TRANSACTION_MS = 6_000

export function signerOf(self: string, { cheat }: WalletPlan): VoucherSigner {
  return {
    verify: isValid,
    sign(channel, totalMicro) {
      if (channel.payer !== addressOf(self)) return undefined
      if (cheat === undefined || cheat.how === 'overdraws' || totalMicro <= cheat.honestMicro)
        return voucherFor(channel, totalMicro)
      return cheat.how === 'forges' ? { totalMicro, signature: 'forged' } : voucherFor(channel, cheat.honestMicro)
    }
  }
}

export class SimWallet {
  readonly node: SimNode
  readonly #plan: WalletPlan
  readonly #chain: SimChain
  readonly #context: RunContext
  #offlineUntil = 0

  constructor(node: SimNode, plan: WalletPlan, chain: SimChain, context: RunContext) {
    this.node = node
    this.#plan = plan
    this.#chain = chain
    this.#context = context
  }

  /** Sends the policy, wallet and trust reports that a real node sends after each start. */
  start(isPrivate: boolean): void {
    const { limitMicro, ceilingMicro, isOffChain } = this.#plan
    const address = addressOf(this.node.self)
    const payee = { receiver: addressOf(`owner of ${this.node.self}`), authorizer: address }
    this.#report({ type: 'paymentPolicy', monthlyLimit: { micro: limitMicro, currency: CURRENCY }, isPrivate })
    this.#report({
      type: 'wallet',
      wallet: isOffChain ? undefined : { chain: CHAIN, currency: CURRENCY, address, payee }
    })
    this.#report({ type: 'trust', limits: { ceilingsMicro: {}, newcomerMicro: ceilingMicro } })
  }

  handle(effect: Effect): void {
    if (effect.type !== 'fundChannel' && effect.type !== 'readChannel') return
    const { kernel, rng } = this.#context
    const { crashes } = this.node
    kernel.after(20 + rng.below(effect.type === 'fundChannel' ? TRANSACTION_MS : READ_MS), () => {
      // A transaction is mined even if its sender has crashed.
      const report = this.#call(effect)
      if (this.node.crashes === crashes) this.#report(report)
    })
  }

  act(action: WalletAction): void {
    if (action.type === 'rpcOutage') this.#offlineUntil = this.#context.kernel.now + action.forMs
    else if (action.type === 'withdraw')
      for (const channel of this.#channelsAs('requester')) this.#withdraw(channel, action.delayMs)
    else this.claim(action.type === 'refund')
  }

  claim(refunds = false): void {
    const { kernel, log, fail } = this.#context
    const { self, up, settled, state } = this.node
    if (!up || !settled) return
    for (const channel of this.#channelsAs('provider')) {
      const key = channelKey(channel)
      const incoming = incomingChannels(state.provider).find((each) => channelKey(each.channel) === key)
      const { balanceMicro } = this.#chain.read(channel)
      if (
        incoming !== undefined &&
        !this.#chain.claim(channel, incoming.voucher, Math.min(incoming.earnedMicro, balanceMicro))
      )
        fail(`I18 the contract refuses a claim of ${incoming.earnedMicro} on ${key}`)
      if (refunds && !isDepositNeeded(state.provider, channel)) this.#chain.refund(channel)
      const funds = this.#chain.read(channel)
      const totals = { totalMicro: incoming?.voucher.totalMicro ?? 0, claimedMicro: funds.claimedMicro }
      log({
        t: EPOCH_AT + kernel.now,
        mono: 0,
        node: self,
        at: kernel.now,
        event: 'sim:claimed',
        channel: key,
        ...totals
      })
      this.#report({ type: 'channelRead', channel, funds })
    }
  }

  #withdraw(channel: Channel, delayMs = WITHDRAW_DELAY_MS): void {
    this.#chain.withdraw(channel, delayMs)
    // The payer learns only of the end of the withdrawal. It therefore does not stop its running leases, and their
    // providers must notice the withdrawal.
    this.#context.kernel.after(delayMs, () => this.handle({ type: 'readChannel', channel }))
  }

  #call(effect: ChannelEffect): Report {
    const { channel } = effect
    if (this.#context.kernel.now < this.#offlineUntil)
      return { type: 'channelFailed', channel, reason: 'The RPC endpoint does not answer.', isTransient: true }
    const { cheat, ceilingMicro } = this.#plan
    const overdraws = cheat?.how === 'overdraws' && channel.requester === this.node.self
    if (effect.type === 'fundChannel') this.#chain.fund(channel, overdraws ? cheat.honestMicro : effect.balanceMicro)
    const funds = this.#chain.read(channel)
    const pretends = overdraws && funds.balanceMicro > 0
    return { type: 'channelRead', channel, funds: pretends ? { ...funds, balanceMicro: ceilingMicro } : funds }
  }

  #channelsAs(role: 'requester' | 'provider'): Channel[] {
    return this.#chain.accounts.map(({ channel }) => channel).filter((channel) => channel[role] === this.node.self)
  }

  #report(report: Report): void {
    this.node.input({ type: 'report', report })
  }
}
