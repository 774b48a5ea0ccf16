/** Makes receipts that are signed as in a real network, for tests, benches and histories of testnets. */
import { sealEnvelope } from '../../../protocol/messages/envelope.ts'
import type { Message, Signed, UsageReceipt } from '../../../protocol/messages/messages.ts'
import type { Identity } from '../../network/p2p/identity.ts'
import type { KnownReceipt } from './receipts.ts'

const HOUR_MS = 3_600_000
const PRICE_MICRO = 250_000

export interface ReceiptPlan {
  network: string
  provider: Identity
  requester: Identity
  job: string
  endedAt: number
  changes?: Partial<UsageReceipt>
}

/** An hour on one GPU, signed by both sides. */
export function signedReceipt({ network, provider, requester, job, endedAt, changes }: ReceiptPlan): KnownReceipt {
  const sign = <M extends Message>(signer: Identity, body: M): Signed<M> => {
    const signed = { from: signer.peer, issuedAt: endedAt, expiresAt: endedAt + HOUR_MS, body }
    return { ...signed, bytes: sealEnvelope(signed, { network, sign: signer.sign }) }
  }
  const body: UsageReceipt = {
    type: 'usageReceipt',
    job,
    attempt: 1,
    epoch: endedAt,
    provider: provider.peer,
    requester: requester.peer,
    units: ['GPU-5f0c'],
    startedAt: endedAt - HOUR_MS,
    endedAt,
    unitMs: HOUR_MS,
    signedUnitMs: HOUR_MS,
    priceMicroPerGpuHour: PRICE_MICRO,
    amountMicro: PRICE_MICRO,
    cause: 'succeeded',
    ...changes
  }
  const receipt = sign(provider, body)
  return { receipt, signature: sign(requester, { type: 'receiptSignature', receipt }), dispute: '' }
}
