/** Verifies receipts: their signatures, and whether their content is consistent. */
import { wire } from '../../../proto/wire.ts'
import { ANY_TIME, openEnvelope, type Verify } from '../../../protocol/messages/envelope.ts'
import type { PeerId, Signed, SpeedNote, UsageReceipt } from '../../../protocol/messages/messages.ts'
import { costMicro } from '../../../protocol/payment/money.ts'
import { receiptId } from '../../../protocol/reputation/receipts.ts'
import type { ReceiptVerdict, ReceiptView } from '../job.ts'

export interface VerifyOptions {
  network: string
  verify: Verify
  /** This node's peer ID, which determines the receipt's `role`. */
  self: PeerId
}

/**
 * Verifies a receipt offline, since peer IDs contain the public keys. A receipt in credits is valid only in its own
 * network. A receipt in a currency is valid in any network, because a debt does not end when either side moves to
 * another one.
 */
export function verifyReceipt(bytes: Uint8Array, options: VerifyOptions): ReceiptVerdict {
  const localVerdict = verifyInNetwork(bytes, options)
  if (localVerdict.receipt !== undefined) return localVerdict
  const network = networkOf(bytes) ?? options.network
  if (network === options.network) return localVerdict
  const foreignVerdict = verifyInNetwork(bytes, { ...options, network })
  return foreignVerdict.receipt?.payment === undefined ? localVerdict : foreignVerdict
}

export function networkOf(bytes: Uint8Array): string | undefined {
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

/** Finds inconsistencies in a receipt's content, which valid signatures do not rule out. */
function receiptProblems({ from, body }: Signed<UsageReceipt>, signer: PeerId | undefined): string[] {
  const amount = costMicro(body.priceMicroPerGpuHour, body.unitMs)
  const maxUnitMs = body.units.length * (body.endedAt - body.startedAt + 1_000)
  const problems: string[] = []
  if (from !== body.provider) problems.push(`signed by ${from}, not by its provider ${body.provider}`)
  if (signer !== undefined && signer !== body.requester)
    problems.push(`countersigned by ${signer}, not by its requester ${body.requester}`)
  if (amount !== body.amountMicro) problems.push(`amount ${body.amountMicro} is not price x use (${amount})`)
  if (body.unitMs > maxUnitMs) problems.push(`use of ${body.unitMs} unit-ms in a lease of at most ${maxUnitMs}`)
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
