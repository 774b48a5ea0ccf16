/** A requester that pays, for tests. */
import type { JobSpec } from '../../job-spec.ts'
import type { LeaseGrant, UsageReceipt } from '../../messages/messages.ts'
import type { Payment } from '../../messages/payment.ts'
import type { Channel, ChannelFunds } from '../../payment/channel.ts'
import { leadOf, leaseEnd, peersOf, unitTimeOf } from '../_messages.ts'
import { bidOf, JOB, Script, specOf, submitOf } from '../_script.ts'
import { spending } from './accounts.ts'

export const STATEMENT: Payment = { currency: 'USD' }
export const CHANNEL: Payment = { currency: 'USD', chain: 'local' }
/** A millionth for each millisecond, so that amounts read as times. */
export const PRICE = 3_600_000
const payee = { receiver: '0xr', authorizer: '0xa' }

export function channelTo(provider: string): Channel {
  return { chain: 'local', payer: '0xme', requester: 'me', provider, ...payee }
}

export class Payer extends Script {
  readonly price: { priceMicroPerGpuHour: number; payment: Payment }
  /** The balances that the wallet was asked for. */
  readonly deposits: number[] = []
  readonly balances: Record<string, number> = {}
  walletFailure: string | undefined
  isFailureTransient = false

  constructor(payment: Payment, limitMicro = 50_000_000) {
    super({
      vouchers: {
        sign: (_, totalMicro) => ({ totalMicro, signature: 'mine' }),
        verify: (_, { signature }) => signature === 'mine'
      }
    })
    this.price = { priceMicroPerGpuHour: PRICE, payment }
    this.limit(limitMicro).ceiling(1_000_000).wallet()
  }

  limit(micro: number | undefined, isPrivate = true): this {
    const monthlyLimit = micro === undefined ? undefined : { micro, currency: 'USD' }
    return this.report({ type: 'paymentPolicy', monthlyLimit, isPrivate })
  }

  ceiling(newcomerMicro: number): this {
    return this.report({ type: 'trust', limits: { ceilingsMicro: {}, newcomerMicro } })
  }

  wallet(): this {
    return this.report({ type: 'wallet', wallet: { chain: 'local', currency: 'USD', address: '0xme' } })
  }

  read(peer: string, over: Partial<ChannelFunds> = {}): this {
    const funds = { balanceMicro: this.balances[peer] ?? 0, claimedMicro: 0, ...over }
    return this.report({ type: 'channelRead', channel: channelTo(peer), funds })
  }

  /** Answers the last transition's requests to the wallet. */
  chain(): this {
    for (const effect of this.effects) {
      if (effect.type === 'readChannel') this.read(effect.channel.provider).chain()
      if (effect.type !== 'fundChannel') continue
      const { channel, balanceMicro } = effect
      this.deposits.push(balanceMicro)
      if (this.walletFailure === undefined) {
        this.balances[channel.provider] = balanceMicro
        this.read(channel.provider).chain()
      } else
        this.report({
          type: 'channelFailed',
          channel,
          reason: this.walletFailure,
          isTransient: this.isFailureTransient
        })
    }
    return this
  }

  override offered(peers: string[], spec: JobSpec = specOf()): this {
    this.input(submitOf(spec)).candidates(peers)
    for (const peer of peers) this.receive(peer, bidOf({ name: peer, ...this.price }))
    return this
  }

  override grant(peer: string, epoch = 7, over: Partial<LeaseGrant> = {}): this {
    return super.grant(peer, epoch, { ...this.price, payee, ...over }).chain()
  }

  /** The members work and send heartbeats, until the job is stopped. */
  work(seconds: number): this {
    for (let count = 0; count < seconds && !this.job().stopAsked; count += 2) {
      for (const peer of peersOf(this)) this.receive(peer, { type: 'heartbeat', job: JOB, attempt: 1, epoch: 7, count })
      this.pass(2_000).chain()
    }
    return this
  }

  receipt(unitMs: number, over: Partial<UsageReceipt> = {}, peer = leadOf(this)): this {
    const timed = unitMs > 0 && { unitTime: unitTimeOf(this, peer, 1) }
    const usage = { unitMs, signedUnitMs: unitMs, amountMicro: unitMs, ...timed, ...this.price, ...over }
    return this.receive(peer, leaseEnd(this, peer, {}, usage))
  }

  /** By month. */
  spent(): number[] {
    return spending(this.state).map(({ micro }) => micro)
  }
}
