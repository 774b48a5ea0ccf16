/** Schemas of jobs, and of the request that submits one. */
import { isAbsolute } from 'node:path'
import { CondaSpec, isTooLarge } from '../../../lease/environment/conda/spec.ts'
import * as z from 'zod'
import {
  type EarlierSubmission,
  type Forecast,
  type JobFunnel,
  type JobMember,
  type JobNetwork,
  JobPhase,
  type JobResult,
  type JobView,
  OF_ONE_JOB,
  type OfOneJob,
  type ProgressView,
  type Span
} from '../../../jobs/job.ts'
import { commaList } from '../../../core/text/comma-list.ts'
import type { ForwardEvent } from '../forward/forwarding.ts'
import type { LogEvent } from '../../../core/events/events.ts'
import type { PairView } from '../../../network/paths/view.ts'
import { MAX_SCRIPT_CHARS, plainName } from '../../../jobs/fields/kinds.ts'
import { apiSchema, apiShape } from '../../../jobs/fields/schema.ts'
import { PHASES } from '../../../jobs/fields/table.ts'
import { JOB_STATES } from '../../../jobs/history/query.ts'
import { parseTarget, TARGETS } from '../../../core/notify/target.ts'
import { all, AbsolutePath, Count, EndCauseSchema, JobParam, Needs, OutcomeSchema, Unit } from './common.ts'
import { BucketUrl, JobDataSchema } from './data.ts'
import { ReceiptSchema } from './receipts.ts'
import { IdleSchema, MemberUsageSchema } from './usage.ts'
import { MAX_REQUIREMENTS_BYTES } from '../../../../protocol/provider/demands.ts'
import { SYNC_ONLY_IN_JOBS } from '../../../jobs/fields/sync.ts'
import { SYNC_MODES } from '../../../../protocol/messages/messages.ts'
import { isUrl, MAX_URL_CHARS } from '../../../files/buckets/address.ts'
import { AwaitedPoolSchema, FunnelPoolSchema } from './pools.ts'

export const PythonVersion = z.string().regex(/^3\.\d{1,2}$/, 'must be a version like 3.12')

/** A name that a shell accepts for a variable. Others could not reach the program. */
const EnvName = z
  .string()
  .regex(/^[A-Za-z_][A-Za-z0-9_]*$/, 'must be letters, digits and _, and not start with a digit')

const PhaseTimes = Object.fromEntries(
  Object.entries(PHASES).map(([phase, { kind }]) => [`${phase}Ms`, apiSchema(kind).optional()])
) as Record<`${keyof typeof PHASES}Ms`, z.ZodOptional<z.ZodType<number, number>>>

/** How long phases may take. Those that providers accept are in `protocol/limits.ts`. */
const TimesSchema = z.object({ ...PhaseTimes, ...apiShape('times') })

/** The name of a study, a service or a data set. */
export const ProgramName = apiSchema(plainName)

/** The address of a model on a hub. The node reads it, because its errors say what is accepted. */
const Address = z
  .string()
  .max(MAX_URL_CHARS)
  .refine(
    (text) => /^(hf|job):/.test(text) || isUrl(text),
    'must be an absolute path, a URL, the address of a model like hf:OWNER/MODEL, or the result of an earlier job as job:JOB'
  )

/** The folder of a program. '' if none travels with its image. */
export const PackedFolder = z.string().refine((path) => path === '' || isAbsolute(path), 'must be an absolute path')

/**
 * A working directory to pack. `without` names files in it that hold secrets and are never packed, and `alsoFrom` folders
 * whose files are packed too, as if they lay at its top.
 */
export const FolderSchema = z
  .object({
    dir: PackedFolder,
    without: z.array(AbsolutePath).default([]),
    alsoFrom: z.array(AbsolutePath).max(8).default([])
  })
  .strict()

/** The flags of `swarm run`. The node keeps them and does not look at them. */
const RecipeSchema = z.object({
  flags: z
    .record(
      z.string().max(64),
      z.union([z.string().max(MAX_SCRIPT_CHARS), z.boolean(), z.array(z.string().max(4096)).max(256)])
    )
    .refine((flags) => Object.keys(flags).length <= 64, 'must have at most 64 flags'),
  jobFile: AbsolutePath.optional(),
  command: z.array(z.string()).max(1024).optional(),
  typedCommand: z.array(z.string()).max(1024).optional()
})

const UploadTo = z.object({ url: BucketUrl })

const SubmitFields = z.object({
  ...apiShape('job'),
  name: z.string().min(1).max(64),
  needs: Needs,
  command: z.array(z.string()).max(1024),
  source: z.union([FolderSchema, z.object({ archive: AbsolutePath }).strict()]),
  env: z.record(EnvName, z.string()),
  output: AbsolutePath,
  uploadTo: UploadTo.optional(),
  dryRun: z.boolean(),
  confirm: z.boolean(),
  requirements: AbsolutePath.optional(),
  packages: z
    .object({
      text: z.string().max(MAX_REQUIREMENTS_BYTES),
      python: PythonVersion.optional(),
      conda: CondaSpec.refine((spec) => !isTooLarge(spec), 'is too large').optional(),
      lostConda: z.boolean().optional(),
      raylessImports: z.array(z.string().regex(/^[a-z0-9-]+$/)).optional(),
      isOptional: z.boolean().optional(),
      changes: z.array(z.string()).optional(),
      otherPythons: z.array(PythonVersion).max(8).optional()
    })
    .optional(),
  project: z
    .object({
      version: z
        .string()
        .max(128)
        .regex(/^[\w.+!-]+$/, 'must be a version')
        .optional()
    })
    .optional(),
  modulesIn: z
    .array(z.string().regex(/^\w[\w./-]*$/, 'must be a directory inside the working directory'))
    .max(16)
    .optional(),
  data: z
    .array(
      z.object({
        name: ProgramName,
        path: z.union([AbsolutePath, Address]).optional(),
        hub: z
          .url({ protocol: /^https?$/ })
          .max(1024)
          .optional()
      })
    )
    .max(32)
    .default([]),
  after: z.array(z.string().min(1).max(64)).max(32).optional(),
  times: TimesSchema.default({}),
  recipe: RecipeSchema.optional(),
  notify: z
    .array(
      z
        .string()
        .max(4096)
        .refine((text) => parseTarget(text) !== undefined, `must be ${TARGETS}`)
    )
    .max(16)
    .optional()
})

export const SubmitSchema = SubmitFields.extend({ marksStderr: z.boolean().optional() }).refine(
  ({ command, image }) => command.length > 0 || image !== undefined,
  {
    path: ['command'],
    error: 'must name a program, unless an image has one'
  }
)

/** What all jobs of a program have in common that is started again and again: a submission without the fields that differ. */
export const ProgramJobSchema = SubmitFields.omit(
  Object.fromEntries(OF_ONE_JOB.map((name) => [name, true])) as Record<OfOneJob, true>
).refine(({ needs }) => needs.sync === undefined, { path: ['needs', 'sync'], error: SYNC_ONLY_IN_JOBS })

/** The job of a step. Its own name, folder and results come from the step. */
export const StepJobSchema = SubmitFields.omit({
  name: true,
  source: true,
  env: true,
  output: true,
  uploadTo: true,
  dryRun: true,
  confirm: true,
  recipe: true,
  after: true
})

export const EarlierSubmissionSchema: z.ZodType<EarlierSubmission> = RecipeSchema.extend({
  job: z.string(),
  command: z.array(z.string()),
  variables: z.array(z.string()),
  archive: z.string()
})

export const SubmittedSchema = z.object({
  job: z.string(),
  archive: z.object({
    sha256: z.string(),
    sizeBytes: Count,
    files: Count,
    uploadWarnings: z.array(z.string()).optional(),
    leftOut: z.array(z.string())
  }),
  restrictedBy: z.array(z.string()).optional(),
  image: z.object({ name: z.string(), sizeBytes: Count, isPrivate: z.literal(true).optional() }).optional(),
  apt: z.object({ name: z.string(), count: Count, sizeBytes: Count }).optional()
})

const MemberSchema: z.ZodType<JobMember> = z.object({
  ...all(z.string(), 'peer', 'name', 'region'),
  ...all(Count, 'index', 'priceMicroPerGpuHour', 'epoch'),
  relation: z.enum(['mine', 'friend', 'stranger']).optional(),
  roles: z.array(z.enum(['head', 'driver'])),
  units: z.array(Unit),
  lost: z.object({ at: Count, cause: EndCauseSchema, detail: z.string() }).optional(),
  leavesAt: Count.optional(),
  unkept: z.string().optional(),
  replaces: Count.optional(),
  replaceableInPlace: z.literal(true).optional()
})

const LogWriter = z.object({ name: z.string(), index: Count, roles: z.array(z.enum(['head', 'driver'])) })

const FunnelSchema: z.ZodType<JobFunnel> = z.object({
  ...all(Count, 'seen', 'matched', 'asked', 'answered', 'bids'),
  couldShare: z.boolean().optional(),
  pools: z.array(FunnelPoolSchema).optional(),
  refusals: z.array(z.object({ code: z.string(), count: Count, example: z.string() }))
})

const CURVE_NAME = all(z.string(), 'run', 'tag')

const ProgressSchema: z.ZodType<ProgressView> = z.object({
  peer: z.string(),
  step: Count,
  metrics: z.record(z.string(), z.number().nullable()),
  at: Count
})

/** Fields that can be undefined, which JSON leaves out. */
type Absent =
  | 'image'
  | 'apt'
  | 'packageChanges'
  | 'startedAt'
  | 'endedAt'
  | 'outcome'
  | 'progress'
  | 'preparing'
  | 'held'
  | 'waiting'

export const JobSchema: z.ZodType<Omit<JobView, Absent> & Partial<Pick<JobView, Absent>>> = z.object({
  ...all(z.string(), 'job', 'name', 'trace', 'output'),
  ...all(Count, 'attempt', 'submittedAt', 'nodes'),
  phase: z.enum(JobPhase),
  startedAt: Count.optional(),
  endedAt: Count.optional(),
  command: z.array(z.string()),
  ...all(z.string().optional(), 'image', 'apt', 'preparing'),
  ...all(z.array(z.string()).optional(), 'typedCommand', 'packageChanges', 'restrictedBy', 'noLongerAllowed'),
  sync: z.object({ mode: z.enum(SYNC_MODES), started: z.boolean(), notes: z.array(z.string()) }).optional(),
  requested: z.object({ gpus: z.string().optional(), cpus: z.number(), memoryMib: z.number() }).optional(),
  dryRun: z.literal(true).optional(),
  members: z.array(MemberSchema),
  logParts: z.array(z.object({ offset: Count, members: z.array(LogWriter) })).optional(),
  funnel: FunnelSchema,
  outcome: OutcomeSchema.optional(),
  progress: ProgressSchema.optional(),
  scalars: z.array(z.object({ ...CURVE_NAME, step: z.number(), value: z.number().nullable() })).optional(),
  held: z.object({ outcome: OutcomeSchema, untilAt: Count }).optional(),
  waiting: z
    .object({
      busy: Count,
      calls: Count,
      why: z.string(),
      untilAt: Count.optional(),
      pools: z.array(AwaitedPoolSchema).optional()
    })
    .optional()
})

/** `next` is there if older jobs fit too: it is the `before` of the next page. */
export const JobsSchema = z.object({ jobs: z.array(JobSchema), next: z.string().optional() })

/** A line of the event log. Events have more fields of their own. */
export const EventSchema: z.ZodType<LogEvent> = z.looseObject({
  event: z.string(),
  t: z.number(),
  mono: z.number(),
  node: z.string(),
  ...all(z.string().optional(), 'trace', 'job', 'peer'),
  attempt: Count.optional(),
  epoch: Count.optional()
})

const SpanSchema: z.ZodType<Span> = z.object({
  step: z.string(),
  node: z.string(),
  startMs: z.number(),
  ms: z.number()
})

const PairSchema: z.ZodType<PairView> = z.object({
  peer: z.string(),
  state: z.enum(['searching', 'up', 'failed']),
  foundMs: z.number().optional(),
  receiveMbps: z.number().optional(),
  used: Count.optional(),
  why: z.string(),
  streams: z.enum(['tls', 'libp2p']).optional(),
  mtu: z.number(),
  candidates: z.array(
    z.object({
      kind: z.enum(['lan', 'public', 'mapped', 'relay']),
      address: z.string(),
      port: z.number(),
      relay: z.string().optional(),
      relayName: z.string().optional(),
      ...all(z.number().optional(), 'rttMs', 'loss', 'mtu')
    })
  )
})

const NetworkSchema: z.ZodType<JobNetwork> = z.object({
  paths: z.array(z.object({ attempt: Count, peer: z.string(), pair: PairSchema })),
  untold: z.array(z.object({ attempt: Count, peer: z.string(), reason: z.string() }))
})

export const EventHistorySchema = z.object({
  view: JobSchema,
  events: z.array(EventSchema),
  spans: z.array(SpanSchema),
  receipts: z.array(ReceiptSchema),
  data: z.array(JobDataSchema),
  network: NetworkSchema.optional(),
  usage: z.array(MemberUsageSchema).optional(),
  idle: IdleSchema.optional()
})

export const TimelineSchema = EventHistorySchema.omit({ receipts: true })

export const ResultSchema: z.ZodType<JobResult> = z.object({
  ...all(z.string(), 'job', 'output', 'log'),
  upload: z
    .object({
      url: z.string(),
      ...all(z.string().optional(), 'endpoint', 'problem'),
      ...all(Count.optional(), 'files', 'sizeBytes'),
      skipped: z.array(z.string()).optional()
    })
    .optional(),
  outcome: OutcomeSchema,
  packageChanges: z.array(z.string()).optional(),
  providers: z.array(
    z.object({
      ...all(z.string(), 'peer', 'name', 'folder', 'reason'),
      sizeBytes: Count,
      missing: z.boolean(),
      leftBehind: z.string().optional(),
      keptUntilAt: z.number().optional(),
      downloadedTo: z.string().optional()
    })
  )
})

/** `gpu` is such as `rtx4090`, or `cpu`; `bytes` is what has to be sent to the providers. */
export const ForecastAskSchema = z.object({
  command: z.array(z.string()).min(1).max(1024),
  gpu: z.string().max(64).default('cpu'),
  gpus: z.number().int().positive().max(64).default(1),
  nodes: z.number().int().positive().max(1024).default(1),
  bytes: Count.default(0)
})
/** Without `run`, no earlier run of the program has ended well. Without `startMs`, this node has started no job yet. */
export const ForecastSchema: z.ZodType<Forecast> = z.object({
  run: z.object({ ms: Count, leastMs: Count, mostMs: Count, spread: z.number().optional() }).optional(),
  startMs: Count.optional()
})

/** `output` is a folder into which the result is unpacked once more. */
export const ResultAskSchema = z.object({ output: AbsolutePath.optional(), uploadTo: UploadTo.optional() })
/** Flags of `swarm run` that another run of the same job may have otherwise. None of them names a file of this machine. */
export const CHANGEABLE = [
  ...(['nodes', 'minNodes', 'gpus', 'cpus', 'memory', 'region', 'maxPrice', 'acceptClaimed'] as const),
  ...(['maxTime', 'duration', 'wait', 'prefer', 'name', 'note'] as const)
]
/** By their names, as they would be typed. Null leaves one out. */
export const AgainSchema = z.object({
  flags: z.partialRecord(z.enum(CHANGEABLE), z.union([z.string().max(256), z.boolean(), z.null()])).default({})
})
export const ReportsSchema = z.object({
  reports: z.array(
    z.object({ at: Count, peer: z.string(), step: z.number(), metrics: z.record(z.string(), z.number().nullable()) })
  ),
  scalars: z
    .array(z.object({ ...CURVE_NAME, steps: z.array(z.number()), values: z.array(z.number().nullable()) }))
    .optional()
})
export const FilesSchema = z.object({
  folders: z.array(
    z.object({
      ...all(z.string(), 'peer', 'name', 'folder', 'reason'),
      files: z.array(z.object({ path: z.string(), sizeBytes: Count })),
      isCut: z.boolean()
    })
  )
})
export const ConfirmSchema = z.object({ accept: z.boolean() })
/** `provider` is a member's name or peer id. */
export const ReplaceSchema = z.object({ provider: z.string().min(1).max(128), now: z.boolean().default(false) })
export const DashboardSchema = z.object({ url: z.string(), page: z.string() })

const Port = z.number().int().min(1).max(65_535)
const Rank = z.number().int().nonnegative().max(255)

/** Ports of this machine that lead into a job. Without `local` they have the same number, and 0 means any free one. */
export const ForwardSchema = z.object({
  ports: z
    .array(z.object({ port: Port, rank: Rank.optional(), local: z.number().int().min(0).max(65_535).optional() }))
    .min(1)
    .max(64)
})

export const ForwardEventSchema: z.ZodType<ForwardEvent> = z.discriminatedUnion('type', [
  z.object({ type: z.literal('listening'), local: Port, port: Port, rank: Rank.optional(), wanted: Port.optional() }),
  z.object({ type: z.literal('running'), attempt: Count, providers: z.array(z.string()), lead: Count }),
  z.object({ type: z.literal('waiting'), phase: z.enum(JobPhase) }),
  z.object({ type: z.literal('refused'), port: Port, rank: Rank.optional(), reason: z.string() }),
  z.object({ type: z.literal('ended') })
])

/** A whole number in a query, whose values are text. */
const Whole = z
  .string()
  .regex(/^\d{1,15}$/, 'must be a whole number')
  .transform(Number)
const Flag = z.enum(['true', 'false']).transform((value) => value === 'true')

/** At most this many jobs are in a page. */
export const MAX_PAGE = 1000

const PageLimit = Whole.refine((value) => value >= 1 && value <= MAX_PAGE, `must be from 1 to ${MAX_PAGE}`)
/** Several states with commas between them. */
const States = z
  .string()
  .transform(commaList)
  .refine(
    (states) => states.length > 0 && states.every((state) => JOB_STATES.includes(state)),
    `must be among ${JOB_STATES.join(', ')}`
  )

export const JobsQuery = z.object({
  limit: PageLimit.optional(),
  before: JobParam.shape.job.optional(),
  state: States.optional(),
  sinceAt: Whole.optional(),
  name: z.string().max(64).optional(),
  text: z.string().max(256).optional(),
  plans: Flag.optional(),
  id: z.string().max(18).optional()
})
export const LogsQuery = z.object({ offset: Whole.optional(), follow: Flag.optional(), marks: Flag.optional() })
/** `peer` is the provider whose folder has the file. */
export const FileQuery = z.object({ peer: z.string(), path: z.string().min(1).max(4096), limit: Whole.optional() })
export const WaitQuery = z.object({ until: z.enum(['planned', 'running', 'ended']).optional() })
export const AttachQuery = z.object({ program: z.enum(['shell', 'ssh']), rank: Whole.optional() })
export const EventsQuery = z.object({ job: z.string().optional(), sinceAt: Whole.optional() })
export const GivenTakenQuery = z.object({ sinceAt: Whole.optional() })
export const ReceiptsQuery = z.object({
  job: z.string().optional(),
  sinceAt: Whole.optional(),
  order: z.enum(['newest', 'oldest']).optional(),
  limit: PageLimit.optional(),
  after: z.string().optional()
})
