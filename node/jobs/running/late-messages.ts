/**
 * Acknowledges retransmitted final messages (lease ends and results) for jobs that have left the protocol's state.
 * Their senders missed the first acknowledgement, and would otherwise retransmit for days.
 */
import type { LeaseEnd, Message, PeerId, ReceiptSignature, Signed } from '../../../protocol/messages/messages.ts'
import { openEnvelope, type Verify } from '../../../protocol/messages/envelope.ts'
import type { PeerState } from '../../../protocol/peer.ts'
import type { History } from '../history/history.ts'
import type { Receipts } from '../receipts/receipts.ts'
import { outgoingChannels } from '../../../protocol/requester/payment/accounts.ts'

type LateMessage = Signed<Extract<Message, { type: 'leaseEnd' | 'finish' | 'result' }>>

export interface LateMessagesOptions {
  stateOf: () => PeerState
  history: Pick<History, 'has'>
  receipts: Pick<Receipts, 'list'>
  network: string
  verify: Verify
  send: (to: PeerId, body: Message) => void
  /** Forwards a message that cannot be acknowledged here to the protocol's state machine. */
  pass: (message: Signed<Message>) => void
}

export class LateMessages {
  #options: LateMessagesOptions

  constructor(options: LateMessagesOptions) {
    this.#options = options
  }

  /**
   * Returns true and handles the message asynchronously if it is a final message for a job that is not in the state.
   */
  take(message: Signed<Message>): boolean {
    if (!isLate(message, this.#options.stateOf())) return false
    void this.#acknowledgementsFor(message)
      .catch((): Message[] => [])
      .then((acks) => {
        if (acks.length === 0) this.#options.pass(message)
        for (const reply of acks) this.#options.send(message.from, reply)
      })
    return true
  }

  async #acknowledgementsFor({ from, body }: LateMessage): Promise<Message[]> {
    const { job, attempt } = body
    if (!(await this.#options.history.has(job))) return []
    return body.type === 'leaseEnd' ? await this.#endAck(from, body) : [{ type: 'resultAck', job, attempt }]
  }

  /** Repeats the original acknowledgement: the receipt's signature, or the reason for disputing it. */
  async #endAck(from: PeerId, { job, attempt, epoch, receipt }: LeaseEnd): Promise<Message[]> {
    const { receipts, network, verify } = this.#options
    const ack = { type: 'leaseEndAck', job, attempt, epoch } as const
    if (receipt === undefined) return [{ ...ack, signature: undefined, dispute: '' }]
    const storedReceipt = (await Array.fromAsync(receipts.list({ job }))).find(
      (one) => one.attempt === attempt && one.epoch === epoch && one.provider === from
    )
    if (storedReceipt === undefined) return []
    if (storedReceipt.dispute !== '') return [{ ...ack, signature: undefined, dispute: storedReceipt.dispute }]
    // Receipts never expire. NaN disables the envelope's expiry check.
    const opened = openEnvelope(storedReceipt.bytes, { network, wallMs: Number.NaN, verify })
    if (!opened.ok || opened.message.body.type !== 'receiptSignature') return []
    const countersigned = { ...ack, signature: opened.message as Signed<ReceiptSignature>, dispute: '' }
    // The lost acknowledgement may have carried the only payment voucher for the end of the lease. Each payout address
    // has its own channel, and a receipt does not say which was used. So send every channel's voucher, and let the
    // provider pick the matching one.
    const acksWithVouchers = outgoingChannels(this.#options.stateOf().requester)
      .filter(({ channel }) => channel.provider === from && channel.chain === receipt.body.payment?.chain)
      .flatMap(({ voucher }) => (voucher === undefined ? [] : [{ ...countersigned, voucher }]))
    return acksWithVouchers.length > 0 ? acksWithVouchers : [countersigned]
  }
}

function isLate(message: Signed<Message>, { requester, provider }: PeerState): message is LateMessage {
  const { body } = message
  if (body.type !== 'leaseEnd' && body.type !== 'finish' && body.type !== 'result') return false
  const { leases, gangs, copies } = provider.table
  const lease = `${body.job}/${body.attempt}`
  return requester.jobs[body.job] === undefined && (leases[lease] ?? gangs[lease] ?? copies[lease]) === undefined
}
