/** A requester's request for an immediate refund. It can be repeated, and the connection proves each side's peer id. */
import type { Duplex } from 'node:stream'
import * as z from 'zod'
import type { PeerId } from '../../../protocol/messages/messages.ts'
import type { Channel } from '../../../protocol/payment/channel.ts'
import { all } from '../../core/schema.ts'
import type { TransferClient } from '../../files/transfer/client.ts'
import { TransferError, TransferErrorCode } from '../../files/transfer/errors.ts'
import { answering, ask } from '../tokens/check-in.ts'

/** In place of the key of an invitation. Older versions refuse it. */
const REFUND = 'channel-refund'

const RequestSchema = z.object({
  chain: z.string().max(64),
  ...all(z.string().regex(/^0x[0-9a-f]{40}$/), 'payer', 'receiver', 'authorizer')
})
const AnswerSchema = z.object({ status: z.enum(['done', 'working', 'inUse', 'capped', 'failed', 'refused']) })

/** What a provider answers. */
export type RefundAnswer = z.infer<typeof AnswerSchema>['status']
export type RefundStatus = RefundAnswer | 'offline' | 'unsupported'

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
      AnswerSchema.safeParse(await ask(client, { peer: provider, key: REFUND, body }, signal)).data?.status ?? 'refused'
    )
  } catch (error) {
    return error instanceof TransferError && error.code === TransferErrorCode.refused ? 'unsupported' : 'offline'
  }
}

/** The provider's side. Undefined if the connection comes for something else. */
export function admitRefund(
  { self, wallet }: { self: PeerId; wallet: { refund: (channel: Channel) => Promise<RefundAnswer> } },
  key: string,
  from: PeerId
): ((connection: Duplex) => void) | undefined {
  if (key !== REFUND) return undefined
  // Both peer ids enter a channel's id, so a peer can name only its own channels.
  return answering(async (body) => ({
    status: await wallet.refund({ ...RequestSchema.parse(body), requester: from, provider: self })
  }))
}
