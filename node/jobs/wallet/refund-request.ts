/**
 * The protocol with which a requester asks for an immediate refund. Requests are idempotent, and the connection
 * authenticates both peer IDs.
 */
import type { Duplex } from 'node:stream'
import * as z from 'zod'
import type { PeerId } from '../../../protocol/messages/messages.ts'
import type { Channel } from '../../../protocol/payment/channel.ts'
import { all } from '../../core/schema.ts'
import type { TransferClient } from '../../files/transfer/client.ts'
import { TransferError, TransferErrorCode } from '../../files/transfer/errors.ts'
import { lineRequestHandler, sendLineRequest } from '../tokens/check-in.ts'

/**
 * The key that routes a connection to this protocol. It is sent in place of a service invitation's key. Older versions
 * reject it.
 */
const REFUND_KEY = 'channel-refund'

const RequestSchema = z.object({
  chain: z.string().max(64),
  ...all(z.string().regex(/^0x[0-9a-f]{40}$/), 'payer', 'receiver', 'authorizer')
})
const ResponseSchema = z.object({ status: z.enum(['done', 'working', 'inUse', 'capped', 'failed', 'refused']) })

/**
 * The status in a provider's response. `working`: not finished, so ask again. `inUse`: a lease still uses the channel.
 * `capped`: the provider has reached its daily cap for refund fees.
 */
export type RefundResponse = z.infer<typeof ResponseSchema>['status']
export type RefundStatus = RefundResponse | 'offline' | 'unsupported'

/** How a wallet reaches its providers. */
export interface Providers {
  /** Never rejects. */
  askRefund: (channel: Channel, signal: AbortSignal) => Promise<RefundStatus>
  /** The peers that this node knows. */
  peers: () => PeerId[]
}

export async function askRefund(
  client: Pick<TransferClient, 'service'>,
  { provider, chain, payer, receiver, authorizer }: Channel,
  signal: AbortSignal
): Promise<RefundStatus> {
  try {
    const body = { chain, payer, receiver, authorizer }
    return (
      ResponseSchema.safeParse(await sendLineRequest(client, { peer: provider, key: REFUND_KEY, body }, signal)).data
        ?.status ?? 'refused'
    )
  } catch (error) {
    return error instanceof TransferError && error.code === TransferErrorCode.refused ? 'unsupported' : 'offline'
  }
}

/** Returns the provider's handler for a refund request, or undefined for any other connection. */
export function refundHandlerFor(
  { self, wallet }: { self: PeerId; wallet: { refund: (channel: Channel) => Promise<RefundResponse> } },
  key: string,
  from: PeerId
): ((connection: Duplex) => void) | undefined {
  if (key !== REFUND_KEY) return undefined
  // A channel's ID is derived from both peer IDs, so a peer can refer only to its own channels.
  return lineRequestHandler(async (body) => ({
    status: await wallet.refund({ ...RequestSchema.parse(body), requester: from, provider: self })
  }))
}
