/** Turns the payments in a simulated run's messages into events for the invariant checker. */
import type { PaidLease, PaymentEvent, SignedUsage } from '../../checker/payments.ts'
import type { Input } from '../../inputs.ts'
import type { Decision } from '../../state-machine.ts'
import type { Commit, LeaseGrant, Message, PeerId, UsageReceipt } from '../../messages/messages.ts'
import type { Address, Voucher } from '../../messages/payment.ts'
import { type Channel, channelKey } from '../../payment/channel.ts'
import type { PeerRecord, PeerState } from '../../peer.ts'
import { isValid, type SimChain } from './chain.ts'
import type { PaidScenario } from './plan.ts'
import type { LeaseRef } from '../../messages/common.ts'

export function addressOf(name: string): Address {
  const digits = name.replaceAll(/./g, (character) => character.charCodeAt(0).toString(16))
  return `0x${digits.padStart(40, '0')}`
}

interface PaidGrant {
  paid: PaidLease
  channel: Channel | undefined
}

interface MessagePayment {
  usage?: SignedUsage
  voucher?: Voucher & { channel: Channel }
}

export class PaymentObserver {
  /** The receipts for money (not credits) that providers have sent, keyed by lease. */
  readonly receipts = new Map<string, UsageReceipt>()
  readonly #grants = new Map<string, PaidGrant>()
  readonly #chain: SimChain
  readonly #wallets: PaidScenario['wallets']

  constructor(chain: SimChain, { wallets }: PaidScenario) {
    this.#chain = chain
    this.#wallets = wallets
  }

  get leases(): PaidLease[] {
    return [...this.#grants.values()].map(({ paid }) => paid)
  }

  observe(self: PeerId, input: Input, { records, effects }: Decision<PeerState, PeerRecord>): PaymentEvent[] {
    const events = input.type === 'message' ? this.#eventsForReceived(self, input.message.from, input.message.body) : []
    for (const record of records) {
      if (record.type !== 'provider/leaseStarted' && record.type !== 'provider/gangStarted') continue
      const granted = this.#grants.get(`${record.lease}@${self}#${record.epoch}`)
      if (granted) events.push({ event: 'sim:work-began', ...granted.paid })
    }
    for (const effect of effects) {
      if (effect.type === 'send') events.push(...this.#eventsForSent(self, effect.to, effect.body))
      // After a restart, the work has already ended.
      if (effect.type !== 'stopWork' || input.type === 'restarted') continue
      const granted = this.#grants.get(`${effect.lease}@${self}#${effect.epoch}`)
      const graceMs = Math.min(effect.graceMs ?? 0, effect.withinMs ?? Infinity)
      if (granted) events.push({ event: 'sim:work-ended', ...granted.paid, graceMs })
    }
    // Sort vouchers last, because a voucher may cover all usage that is signed in the same transition.
    return events.sort((a, b) => Number(a.event === 'sim:voucher-signed') - Number(b.event === 'sim:voucher-signed'))
  }

  #eventsForSent(self: PeerId, to: PeerId, body: Message): PaymentEvent[] {
    if (body.type === 'leaseGrant') this.#noteGrant(self, body)
    if (body.type === 'commit') this.#noteAdvance(to, body)
    if (body.type === 'leaseEnd' && body.receipt?.body.payment)
      this.receipts.set(leaseIdOf(body, self), body.receipt.body)
    const { usage, voucher } = this.#paymentIn(body, to)
    const { limitMicro = 0, ceilingMicro = 0 } = this.#wallets[self] ?? {}
    const events: PaymentEvent[] = usage ? [{ event: 'sim:usage-signed', ...usage, limitMicro }] : []
    if (voucher === undefined) return events
    const { channel, totalMicro } = voucher
    return [
      ...events,
      { event: 'sim:voucher-signed', channel: channelKey(channel), totalMicro, limitMicro, ceilingMicro }
    ]
  }

  #eventsForReceived(self: PeerId, from: PeerId, body: Message): PaymentEvent[] {
    const { usage, voucher } = this.#paymentIn(body, self)
    const events: PaymentEvent[] = usage?.requester === from ? [{ event: 'sim:usage-received', ...usage }] : []
    if (voucher === undefined) return events
    const { channel, totalMicro } = voucher
    const { balanceMicro } = this.#chain.read(channel)
    return [...events, { event: 'sim:voucher-received', channel: channelKey(channel), totalMicro, balanceMicro }]
  }

  #paymentIn(body: Message, provider: PeerId): MessagePayment {
    if (body.type !== 'leaseRenew' && body.type !== 'leaseEndAck') return {}
    const { paid, channel } = this.#grants.get(leaseIdOf(body, provider)) ?? {}
    const unitMs = body.type === 'leaseRenew' ? body.unitMs : body.signature?.body.receipt.body.unitMs
    const ended = body.type === 'leaseEndAck' && body.signature && { endedAt: body.signature.body.receipt.body.endedAt }
    return {
      ...(paid &&
        unitMs !== undefined && { usage: { ...paid, unitMs, isReceipt: body.type === 'leaseEndAck', ...ended } }),
      ...(channel && body.voucher && isValid(channel, body.voucher) && { voucher: { ...body.voucher, channel } })
    }
  }

  #noteAdvance(provider: PeerId, commit: Commit): void {
    const grant = commit.members.find(({ peer }) => peer === provider)?.grant.body
    const { paid, channel } = (grant && this.#grants.get(leaseIdOf(grant, provider))) ?? {}
    const { advanceMs } = commit.terms
    if (paid && !channel && advanceMs !== undefined && !commit.amendment) paid.advanceMs = advanceMs
  }

  #noteGrant(provider: PeerId, grant: LeaseGrant): void {
    const { payment, payee, requester, priceMicroPerGpuHour, units } = grant
    if (payment === undefined) return
    const channel = payee && { ...payee, chain: payment.chain ?? '', payer: addressOf(requester), requester, provider }
    const lease = leaseIdOf(grant, provider)
    const paid = {
      // Keep the earlier fields, because a retransmitted grant may arrive after the Commit.
      ...this.#grants.get(lease)?.paid,
      lease,
      requester,
      units: units.length,
      priceMicroPerGpuHour,
      channel: channel && channelKey(channel)
    }
    this.#grants.set(lease, { paid, channel })
  }
}

function leaseIdOf({ job, attempt, epoch }: LeaseRef, provider: PeerId): string {
  return `${job}/${attempt}@${provider}#${epoch}`
}
