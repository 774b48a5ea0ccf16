/** Checks receipts: their signatures, and whether their content can be true. */
import { wire } from '../../../proto/wire.ts'
import { ANY_TIME, openEnvelope, type Verify } from '../../../protocol/messages/envelope.ts'
import type { PeerId, Signed, SpeedNote, UsageReceipt } from '../../../protocol/messages/messages.ts'
import { costMicro } from '../../../protocol/payment/money.ts'
import { receiptId } from '../../../protocol/reputation/receipts.ts'
import type { ReceiptVerdict, ReceiptView } from '../job.ts'

export interface VerifyOptions {
  network: string
  verify: Verify
  /** Decides which role the receipt is shown with. */
  self: PeerId
}

/**
 * Checks a receipt offline, since peer ids contain the public keys. Credits count only in their own network. A receipt
 * in a currency is valid in all, because a debt does not end when either side moves to another network.
 */
export function verifyReceipt(bytes: Uint8Array, options: VerifyOptions): ReceiptVerdict {
  const here = verifyInNetwork(bytes, options)
  if (here.receipt !== undefined) return here
  const network = networkOf(bytes) ?? options.network
  if (network === options.network) return here
  const there = verifyInNetwork(bytes, { ...options, network })
  return there.receipt?.payment === undefined ? here : there
}

function networkOf(bytes: Uint8Array): string | undefined {
  try {
    return wire.Payload.decode(wire.Envelope.decode(bytes).payload).network
  } catch {
    return undefined
  }
}

function verifyInNetwork(bytes: Uint8Array, { network, verify, self }: VerifyOptions): ReceiptVerdict {
  const opened = openEnvelope(bytes, { network, wallMs: ANY_TIME, verify })
  if (!opened.ok) return { valid: false, problems: [`${opened.field}: ${opened.reason}`], receipt: undefined }
  const { body, from } = opened.message
  if (body.type !== 'usageReceipt' && body.type !== 'receiptSignature')
    return { valid: false, problems: [`it is a ${body.type} and not a receipt`], receipt: undefined }
  const receipt = body.type === 'usageReceipt' ? { ...opened.message, body } : body.receipt
  const signer = body.type === 'receiptSignature' ? from : undefined
  const problems = receiptProblems(receipt, signer)
  return {
    valid: problems.length === 0,
    problems,
    receipt: {
      ...viewOf(receipt.body, self),
      signed: signer === undefined ? 'provider' : 'both',
      dispute: '',
      ...(body.type === 'receiptSignature' && body.speed !== undefined ? { speed: speedOf(body.speed.body) } : {}),
      bytes
    }
  }
}

/** What is wrong with a receipt's content, which valid signatures alone do not exclude. */
function receiptProblems({ from, body }: Signed<UsageReceipt>, signer: PeerId | undefined): string[] {
  const amount = costMicro(body.priceMicroPerGpuHour, body.unitMs)
  const most = body.units.length * (body.endedAt - body.startedAt + 1_000)
  const problems: string[] = []
  if (from !== body.provider) problems.push(`signed by ${from}, not by its provider ${body.provider}`)
  if (signer !== undefined && signer !== body.requester)
    problems.push(`countersigned by ${signer}, not by its requester ${body.requester}`)
  if (amount !== body.amountMicro) problems.push(`amount ${body.amountMicro} is not price x use (${amount})`)
  if (body.unitMs > most) problems.push(`use of ${body.unitMs} unit-ms in a lease of at most ${most}`)
  if (body.signedUnitMs > body.unitMs) problems.push('the signed usage exceeds the actual usage')
  return problems
}

function viewOf(body: UsageReceipt, self: PeerId): Omit<ReceiptView, 'signed' | 'dispute' | 'bytes'> {
  const { type: _, unitTime: __, ...fields } = body
  const role = body.requester === body.provider ? 'both' : body.provider === self ? 'provider' : 'requester'
  return { id: receiptId(body), role, ...fields }
}

function speedOf({ family, gpu, gpus, stepsPerSecond }: SpeedNote): NonNullable<ReceiptView['speed']> {
  return { family, gpu, gpus, stepsPerSecond }
}
