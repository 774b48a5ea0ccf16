/** API schemas of the wallet. Amounts are in millionths of its currency, and addresses are checksummed. */
import * as z from 'zod'
import { all, Count } from '../../core/schema.ts'

const Wei = z.string().describe('ETH in wei, as a decimal number')

export const WalletChannelSchema = z.object({
  peer: z.string().describe("a peer ID, or the address of the provider's wallet if the channel was found on the chain"),
  role: z.enum(['requester', 'provider']).describe("this node's side"),
  claimedMicro: Count,
  unclaimedMicro: Count.describe('what the provider has earned and can still claim'),
  unusedMicro: Count.describe('the rest of the deposit'),
  withdrawableAt: z.number().optional().describe("when a withdrawal can be completed, by the chain's clock")
})

export const WalletSchema = z.object({
  ...all(z.string(), 'chain', 'currency', 'address', 'token', 'rpcHost'),
  payout: z.string().optional(),
  balanceMicro: Count,
  gasWei: Wei,
  channels: z.array(WalletChannelSchema).describe('those that still hold money'),
  warnings: z.array(z.string())
})

const Failures = z.array(z.string()).describe('what could not be done; the rest was done')

export const ClaimedSchema = z.object({
  currency: z.string(),
  claimedMicro: Count,
  paidOutMicro: Count.describe('includes earlier claims whose payout had failed'),
  failures: Failures
})

const RefundSchema = z.object({
  peer: z.string(),
  micro: Count.describe('what the provider has refunded at once'),
  reason: z.string().optional().describe('why the rest takes a week')
})

export const WithdrawnSchema = z.object({
  currency: z.string(),
  returnedMicro: Count,
  pending: z.array(WalletChannelSchema),
  refunds: z.array(RefundSchema).optional().describe('one for each unused deposit; included in `returnedMicro`'),
  leftBlocks: Count.optional().describe(
    'set while the search for deposits goes on, and nothing is withdrawn yet: repeat the request'
  ),
  failures: Failures
})

export const SentSchema = z.object({
  ...all(z.string(), 'currency', 'to'),
  sentMicro: Count,
  transaction: z.string()
})

export const WalletSetupSchema = z.strictObject({
  ...all(z.string().max(2048).optional(), 'chain', 'rpc', 'payout'),
  realMoney: z.boolean().optional()
})

export const WalletSendSchema = z.strictObject({
  to: z.string().max(256),
  amount: z.string().max(64).describe('like 5USD; `all` for all tokens; `eth` for all ETH')
})

export type WalletChannel = z.infer<typeof WalletChannelSchema>
export type WalletView = z.infer<typeof WalletSchema>
export type Claimed = z.infer<typeof ClaimedSchema>
export type Refund = z.infer<typeof RefundSchema>
export type Withdrawn = z.infer<typeof WithdrawnSchema>
export type Sent = z.infer<typeof SentSchema>
export type WalletSetup = z.infer<typeof WalletSetupSchema>
export type WalletSend = z.infer<typeof WalletSendSchema>
