/** Schemas of services, and of the request that starts one. */
import * as z from 'zod'
import { MAX_REPLICAS } from '../../../jobs/fields/table.ts'
import { ReplicaState, type ReplicaView } from '../../../workloads/base/replicas/plan.ts'
import { type ServiceView, TuningEngine } from '../../../workloads/serving/setup.ts'
import { apiShape } from '../../../jobs/fields/schema.ts'
import { all, AbsolutePath, Count } from './common.ts'
import { FolderSchema, PackedFolder, ProgramJobSchema, ProgramName, SubmitSchema } from './jobs.ts'
import { JoinedSchema, ListenSchema } from './sharing.ts'

const Range = z
  .object({ min: z.number().int().min(0).max(MAX_REPLICAS), max: z.number().int().min(1).max(MAX_REPLICAS) })
  .refine(({ min, max }) => min <= max, 'must have a min that is not greater than max')
const Replicas = z.union([z.number().int().min(1).max(MAX_REPLICAS), Range])

const TuningSchema = z.object({
  model: z.string().min(1).max(256),
  engine: z.enum(TuningEngine),
  job: ProgramJobSchema,
  program: AbsolutePath.optional()
})

export const ServiceSubmitSchema = z.object({
  name: ProgramName.refine(
    (name) => name !== 'v1',
    'must not be v1, which is the path prefix of the OpenAI API: choose another name'
  ),
  job: ProgramJobSchema,
  ...apiShape('service'),
  replicas: Replicas,
  mayPause: z.boolean().optional(),
  dir: PackedFolder,
  without: FolderSchema.shape.without,
  env: SubmitSchema.shape.env,
  tuning: TuningSchema.optional(),
  namedAfter: z.string().max(1024).optional()
})

const ReplicaSchema: z.ZodType<ReplicaView> = z.object({
  job: z.string(),
  state: z.enum(ReplicaState),
  ...all(Count, 'generation', 'outstanding', 'answered'),
  providers: z.array(z.string()),
  doing: z.string().optional(),
  sinceAt: Count.optional(),
  firstByteMs: Count.optional()
}) as unknown as z.ZodType<ReplicaView>

const BatchSchema = z.object({
  batch: z.string(),
  key: z.string().optional(),
  total: Count,
  done: Count,
  waits: z.string().optional()
})

const FigureSchema = z.object({
  model: z.string(),
  key: z.string().optional(),
  replica: z.string().optional(),
  ...all(Count, 'requests', 'running', 'waiting', 'promptTokens', 'completionTokens'),
  firstTokenMs: Count.optional(),
  tokensPerSecond: z.number().optional(),
  durationMs: Count.optional()
})

export const ServiceSchema: z.ZodType<ServiceView> = z.object({
  ...all(z.string(), 'name', 'note', 'url'),
  state: z.enum(['starting', 'ready', 'idle', 'resting', 'failed']),
  models: z.array(z.string()),
  ...all(Count, 'wanted', 'generation', 'openedAt', 'version'),
  range: z.object({ min: Count, max: Count }).optional(),
  ...all(z.string().optional(), 'reason', 'takenBack', 'failedJob'),
  budget: z.object({ spentMicroPerHour: Count, mostMicroPerHour: Count }).optional(),
  endsAt: Count.optional(),
  lacksRoom: z.literal(true).optional(),
  replicas: z.array(ReplicaSchema),
  batches: z.array(BatchSchema).optional(),
  figures: z.array(FigureSchema).optional(),
  restrictedBy: z.array(z.string()).optional(),
  uploadWarnings: z.array(z.string()).optional(),
  leftOut: z.array(z.string()).optional()
}) as unknown as z.ZodType<ServiceView>

export const ServicesSchema = z.object({
  address: z.string(),
  key: z.string(),
  services: z.array(ServiceSchema),
  joined: z.array(JoinedSchema),
  batches: z.array(BatchSchema).optional(),
  network: ListenSchema.optional()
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
/** What changes while the replicas go on. With 0 replicas a service rests. */
export const ServiceScaleSchema = z.object({
  replicas: z.union([z.number().int().min(0).max(MAX_REPLICAS), Range]),
  parallelRequests: ServiceSubmitSchema.shape.parallelRequests
})
