/**
 * The protocol with which a requester asks for an immediate refund. Requests are idempotent, and the connection
 * authenticates both peer IDs.
 */
import * as z from 'zod'
import type { PeerId } from '../../../protocol/messages/messages.ts'
import type { Channel } from '../../../protocol/payment/channel.ts'
import { all } from '../../core/schema.ts'
import type { TransferClient } from '../../files/transfer/client.ts'
import { askPeer } from '../peer-requests/request.ts'

export const REFUND_KEY = 'channel-refund'

export const RefundRequestSchema = z.object({
  chain: z.string().max(64),
  ...all(z.string().regex(/^0x[0-9a-f]{40}$/), 'payer', 'receiver', 'authorizer')
})
const ResponseSchema = z.object({ status: z.enum(['done', 'working', 'inUse', 'capped', 'failed', 'refused']) })

/**
 * The status in a provider's response. `working`: not finished, so ask again. `inUse`: a lease still uses the channel.
 * `capped`: the provider has reached its daily cap for refund fees.
 */
export type RefundResponse = z.infer<typeof ResponseSchema>['status']
export type RefundStatus = RefundResponse | 'offline'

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
    return (await askPeer(client, { peer: provider, key: REFUND_KEY, body, schema: ResponseSchema, signal })).status
  } catch (error) {
    return error instanceof z.ZodError ? 'refused' : 'offline'
  }
}
