/** API schema of what earlier jobs have shown about a provider. */
import * as z from 'zod'
import { Count } from '../../core/schema.ts'

export const KnownProviderSchema = z.object({
  jobs: Count.describe("this node's jobs that ran there"),
  lost: Count.describe('how many of them ended because of the provider'),
  unitMs: Count.describe('the unit time that they used'),
  speed: z.number().optional().describe('throughput relative to other providers with the same GPUs, if known')
})
