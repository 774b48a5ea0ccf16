/** Schemas of requests about services. */
import * as z from 'zod'
import { isTimeZone } from '../../core/offering/wall-clock.ts'
import { MAX_REPLICAS } from '../../jobs/fields/replicas.ts'
import { TuningEngine } from '../../workloads/serving/setup.ts'
import { warmHours } from '../../jobs/fields/kinds.ts'
import { apiSchema, apiShape } from '../../jobs/fields/schema.ts'
import { AbsolutePath } from './common.ts'
import { FolderSchema, PackedFolder, ProgramJobSchema, ProgramName, SubmitSchema } from './jobs.ts'

const Range = z
  .object({ min: z.number().int().min(0).max(MAX_REPLICAS), max: z.number().int().min(1).max(MAX_REPLICAS) })
  .refine(({ min, max }) => min <= max, 'must have a min that is not greater than max')
const Replicas = z.union([z.number().int().min(1).max(MAX_REPLICAS), Range])

const FineTuningSchema = z.strictObject({
  model: z.string().min(1).max(256),
  engine: z.enum(TuningEngine),
  job: ProgramJobSchema,
  program: AbsolutePath.optional()
})

/**
 * `mayPause` allows downtime during an update, if providers cannot run the old and new program together. `without`
 * lists paths to exclude from the upload. `namedAfter` is the hub model that the service's name was derived from.
 */
export const ServiceSubmitSchema = z.strictObject({
  name: ProgramName.refine(
    (name) => name !== 'v1',
    'must not be v1, which is the path prefix of the OpenAI API: choose another name'
  ),
  job: ProgramJobSchema,
  ...apiShape('service'),
  warm: apiSchema(warmHours)
    .refine((text) => warmHours.read?.(text) !== undefined, `must be ${warmHours.accepted}`)
    .optional(),
  timeZone: z
    .string()
    .refine(isTimeZone, 'must be a time zone that this node knows, like Europe/Berlin')
    .optional()
    .describe("the time zone of `warm`; default: the node's"),
  replicas: Replicas,
  mayPause: z.boolean().optional(),
  dir: PackedFolder,
  without: FolderSchema.shape.without,
  env: SubmitSchema.shape.env,
  tuning: FineTuningSchema.optional(),
  namedAfter: z.string().max(1024).optional()
})

/** A conversation in the form of OpenAI's API. */
export const ChatSchema = z.object({
  model: z.string().max(256),
  messages: z
    .array(z.object({ role: z.enum(['system', 'user', 'assistant']), content: z.string() }))
    .min(1)
    .max(1000)
})
export const ServiceParam = z.object({ service: ProgramName })
/** Settings that can change without restarting the replicas. 0 replicas scales the service to zero. */
export const ServiceScaleSchema = z.object({
  replicas: z.union([z.number().int().min(0).max(MAX_REPLICAS), Range]),
  parallelRequests: ServiceSubmitSchema.shape.parallelRequests
})
