/** API schema of a replica. */
import * as z from 'zod'
import { Count } from '../../../core/schema.ts'
import { ReplicaState } from './state.ts'
import { TokenRateSchema } from '../../../jobs/job-schema.ts'

export const ReplicaSchema = z.object({
  job: z.string(),
  state: z.enum(ReplicaState),
  generation: Count,
  outstanding: Count.describe('requests in flight'),
  answered: Count.describe('completed requests'),
  providers: z.array(z.string()).describe('names of its providers; empty until it is placed'),
  layers: z.array(Count).optional().describe('the layers of each provider, if its model is split by memory'),
  tokenRate: TokenRateSchema.optional(),
  strangers: z.array(z.string()).optional().describe('strangers among providers that must trust each other'),
  doing: z
    .string()
    .optional()
    .describe('its activity while it takes no requests, such as `fetching model: 26 % of 8.0 GB`'),
  othersWaiting: Count.optional().describe('how many jobs of other users wait for its GPUs'),
  sinceAt: Count.optional().describe('when `doing` started'),
  firstByteMs: Count.optional().describe('time to first byte; absent before the first request')
})
