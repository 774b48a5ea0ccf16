/** API schemas of services and their API keys. */
import * as z from 'zod'
import { all, Count } from '../../core/schema.ts'
import { ReplicaSchema } from '../base/replicas/schema.ts'
import { CommandField, WorkloadSchema } from '../base/schema.ts'
import { PRICE_FIELDS } from '../../jobs/prices/schema.ts'

export const BatchSchema = z.object({
  batch: z.string(),
  key: z.string().optional().describe('name of its API key; absent for local clients'),
  total: Count.describe('number of requests'),
  done: Count.describe('how many of them have a result'),
  waits: z.string().optional().describe('the limit of its key that pauses it; it needs no replica meanwhile')
})

export const MetricsRowSchema = z.object({
  model: z.string(),
  key: z.string().optional().describe('name of the API key; absent for local clients'),
  replica: z.string().optional().describe('its job; absent while requests wait for a replica'),
  ...all(Count, 'requests', 'running', 'waiting', 'promptTokens', 'completionTokens'),
  firstTokenMs: Count.optional().describe('mean time to the first token of a stream'),
  tokensPerSecond: z.number().optional().describe('mean rate of one response after its first token'),
  durationMs: Count.optional().describe('mean time to the end of a response')
})

export const ServiceSchema = WorkloadSchema.extend({
  ...PRICE_FIELDS,
  command: CommandField,
  fineTuning: z.object(PRICE_FIELDS).optional().describe('the prices of its fine-tuning jobs, if it can be fine-tuned'),
  state: z
    .enum(['starting', 'ready', 'idle', 'resting', 'failed'])
    .describe('`idle`: scaled to zero until the next request; `resting`: scaled to zero by its user'),
  note: z.string().describe('what is wrong or why it is not ready, or empty'),
  url: z.string().describe('base URL for all paths of the program'),
  models: z.array(z.string()).describe('the models that it serves through the OpenAI API'),
  wanted: Count,
  overBudget: Count.optional().describe('how many more replicas its user asked for than its budget pays for'),
  generation: Count,
  range: z.object({ min: Count, max: Count }).optional().describe('set with autoscaling'),
  reason: z.string().optional().describe('with autoscaling: why this many replicas are wanted'),
  warm: z
    .object({
      hours: z.string().describe('the hours of `--warm`, in the time zone of the machine that submitted it'),
      hoursPerWeek: z.number().describe('how long that keeps a replica; with `auto`, as learned so far'),
      isOpen: z.boolean().describe('whether this is a warm hour'),
      untilAt: Count.optional().describe('when that changes')
    })
    .optional(),
  yieldedTo: z.string().optional().describe('while it is idle: the service that got its GPUs'),
  takenBack: z.string().optional().describe('why the last update was rolled back'),
  changedData: z
    .array(z.string())
    .optional()
    .describe('datasets that changed after the submission, so that no new replica starts'),
  failedJob: z.string().optional().describe('the job that failed last, if the service failed or was rolled back'),
  budget: z
    .object({ spentMicroPerHour: Count, mostMicroPerHour: Count, currency: z.string().optional() })
    .optional()
    .describe('with a budget: the current and the maximum cost, in millionths of `currency`, or else of a credit'),
  endsAt: Count.optional().describe('when it stops by itself'),
  lacksRoom: z
    .literal(true)
    .optional()
    .describe('an update waits for capacity for an extra replica; `mayPause` lets it start'),
  replicas: z.array(ReplicaSchema),
  batches: z.array(BatchSchema).optional().describe('batches in progress'),
  // Metrics. The field keeps this name because it is part of the public API.
  figures: z
    .array(MetricsRowSchema)
    .optional()
    .describe('request metrics since this node started, by model, key and replica; absent in lists and waits')
})

export const JoinedSchema = z.object({
  name: z.string(),
  peer: z.string().describe('the node that serves it'),
  models: z.array(z.string()),
  expiresAt: Count.optional(),
  places: z
    .array(z.string())
    .optional()
    .describe('for your own service: where it runs, as in `--on` and in order of preference; `@here` is this node')
})

export const KeyPlanSchema = z.object({
  name: z.string().describe('whose key it is'),
  services: z.array(z.string()).describe('the services that it is for; empty for all'),
  ...all(Count.optional(), 'requestsPerMinute', 'tokensPerDay', 'expiresAt'),
  maxRequests: Count.optional().describe('limit of concurrent requests')
})

export const KeySchema = KeyPlanSchema.extend({
  kind: z.enum(['key', 'invitation']).describe('a key is for a client, and an invitation for another node'),
  createdAt: Count,
  usedAt: Count.optional(),
  requests: Count,
  tokens: z.object({ prompt: Count, completion: Count }),
  node: z.string().optional().describe('the first node that used the invitation; no other can use it')
})
