/**
 * API schemas of provider trust. A provider's allowance limits how much this node pays it for work that has not yet
 * ended well. A good job is one that ended well, and a violation is a double lease, a wrong result or a false GPU
 * claim.
 */
import * as z from 'zod'
import { VIOLATIONS } from '../../../protocol/payment/trust.ts'
import { Count } from '../../core/schema.ts'
import { PEER_ID } from '../../core/text/peer-id.ts'

export const TrustSchema = z.object({
  currency: z.string().optional().describe('of all amounts; absent if the node has neither a wallet nor a limit'),
  newcomerMicro: Count.describe('the allowance of a provider without a history'),
  waryUntil: Count.optional().describe('until then, providers without a good job are ranked last'),
  providers: z.array(
    z.object({
      peer: z.string(),
      name: z.string(),
      paidMicro: Count,
      goodMicro: Count.describe('paid for good jobs since the last violation'),
      allowanceMicro: Count.describe('the most that may be paid for work that has not ended well yet'),
      leftMicro: Count.describe('the unused part of the allowance'),
      renewsAt: Count.optional().describe('when the whole allowance is available again'),
      isOverridden: z.boolean(),
      skipsBenchmark: z.boolean(),
      gpuProblem: z.string().optional().describe('why its GPUs are not paid for'),
      violation: z.object({ kind: z.enum(VIOLATIONS), at: Count }).optional()
    })
  )
})
export type TrustView = z.infer<typeof TrustSchema>

export const TrustChangeSchema = z.strictObject({
  peer: z.string().regex(PEER_ID, { error: 'must be a full peer ID' }),
  allowance: z
    .strictObject({ micro: Count.max(1e15), currency: z.string().max(8) })
    .optional()
    .describe('absent: the allowance that the provider has earned'),
  skipBenchmark: z.boolean().optional()
})
export type TrustChange = z.infer<typeof TrustChangeSchema>
