/** API schemas of a job's state, event history and result. */
import * as z from 'zod'
import { SYNC_MODES } from '../../protocol/messages/messages.ts'
import type { LogEvent } from '../core/events/events.ts'
import { all, Count } from '../core/schema.ts'
import { KnownAsSchema } from './people/schema.ts'
import { IdleSchema, MemberUsageSchema } from '../core/usage/schema.ts'
import { JobDataSchema } from '../files/data/schema.ts'
import {
  AppendsSchema,
  LogPartSchema,
  ResultUploadSchema,
  UnsharedField,
  WrittenOutsideSchema
} from '../files/output-schema.ts'
import { PairSchema } from '../network/paths/schema.ts'
import { JobPhase } from './phase.ts'
import {
  AwaitedPoolSchema,
  EndCauseSchema,
  OutcomeSchema,
  PaymentSchema,
  Unit,
  MismatchSchema
} from './protocol-schema.ts'
import { CostField } from './costs/schema.ts'
import { PRICE_FIELDS } from './prices/schema.ts'

const CachedModelsField = z
  .array(z.object({ repository: z.string(), commit: z.string(), warning: z.string() }))
  .optional()
  .describe("models that came from a provider's cache, because its hub was unreachable")

export const HazardsField = z
  .array(
    z.object({
      code: z.string().describe('such as `missing-files`, `repeated-rows` or `unshared`; more codes may be added'),
      kind: z
        .enum(['missing', 'wrong'])
        .optional()
        .describe('`acceptLoss` accepts what is missing, and `strict: false` what is wrong'),
      path: z.string().optional(),
      warning: z.string(),
      fails: z.boolean().optional().describe('whether a run that succeeded exits with 125 for it')
    })
  )
  .optional()
  .describe("what is or may be wrong with the result; a job's missing files are listed only in its result")

const LossSchema = z.object({ at: Count, cause: EndCauseSchema, detail: z.string(), reasonCode: z.string().optional() })

/**
 * One provider of a job. In `roles`, `head` runs Ray's head node and `driver` is the job's lead. `epoch` is the
 * provider's sequence number for the lease.
 */
export const MemberSchema = z.object({
  ...all(z.string(), 'peer', 'name', 'region'),
  ...all(Count, 'index', 'priceMicroPerGpuHour', 'epoch'),
  payment: PaymentSchema.optional(),
  relation: z
    .enum(['mine', 'friend', 'stranger'])
    .optional()
    .describe('whose machine it was when chosen; absent if that was not recorded'),
  isNetworkMember: z.boolean().optional().describe('true in a private network, where `stranger` means another member'),
  roles: z.array(z.enum(['head', 'driver'])),
  units: z.array(Unit),
  layers: Count.optional().describe('its number of layers, if a model is split'),
  lost: LossSchema.optional().describe(
    'set if the program continued without this provider; `at` is when this node learned of it. The `reasonCode` `idle` is no failure: it was returned, and the lead has its files'
  ),
  added: z
    .enum(['joining', 'joined', 'not-joined'])
    .optional()
    .describe('set for a Ray worker that was added to the running job'),
  formerStays: z
    .array(z.object({ index: Count, lost: LossSchema }))
    .optional()
    .describe('its earlier leases in this attempt, if it left and joined again'),
  unreachableSinceAt: Count.optional().describe('set while the running job waits for it'),
  leavesAt: Count.optional().describe("when the provider's owner wants the job to have moved elsewhere"),
  unkept: z.string().optional().describe("why the provider could not store the program's files: a full disk"),
  replaces: Count.optional().describe('the rank that it took over in a running job; with `sync`, it returns no files'),
  replaceableInPlace: z.literal(true).optional().describe('`swarm job replace` needs no restart for it')
})

const BackfillMs = Count.optional().describe('idle units are reserved; the job would start now with this time limit')

/** How many providers were left after each step of the search for a job, and why the others refused. */
export const FunnelSchema = z.object({
  ...all(Count, 'seen', 'matched', 'asked', 'answered', 'bids'),
  backfillMs: BackfillMs,
  couldShare: z
    .boolean()
    .optional()
    .describe('providers are busy, and the job needs a whole machine because it states no memory'),
  pools: z
    .array(z.object({ peer: z.string(), room: Count, problem: z.string().optional() }))
    .optional()
    .describe('the pools that fit; `room` is how many more providers each could start'),
  shortfall: z
    .object({ lackingMib: Count, fits: z.string().optional(), why: z.string() })
    .optional()
    .describe('why the model cannot be split; `fits` is a smaller quantization'),
  refusals: z.array(
    z.object({
      code: z.string(),
      count: Count,
      example: z.string(),
      mismatch: MismatchSchema.optional(),
      limitUnit: z.string().optional().describe("for `price`: the unit of the job's own limit, if it has one")
    })
  )
})

export const TokenRateSchema = z.object({
  tokensPerSecond: z.number().describe('the expected speed of one request to a split model'),
  rttMs: z.array(z.number()).describe('round trips between rank 0 and each other member'),
  isMeasured: z.boolean().describe('false if a round trip is assumed')
})

export const ProgressSchema = z.object({
  peer: z.string(),
  step: Count,
  metrics: z.record(z.string(), z.number().nullable()).describe('null stands for NaN or infinity'),
  at: Count.describe('when the report reached this node')
})

const WaitingSchema = z.object({
  busy: Count.describe('number of providers that fit but are busy or closed'),
  closed: z
    .object({ ...all(Count, 'paused', 'outsideHours'), opensAt: Count.optional() })
    .optional()
    .describe('how many of them are closed, and when the first opens for this job'),
  outdated: z.array(z.string()).optional().describe('the versions and names of the machines that need `swarm update`'),
  calls: Count.describe('how many of them have queued the job'),
  why: z.string(),
  untilAt: Count.optional().describe('when the job stops waiting'),
  pools: z.array(AwaitedPoolSchema).optional(),
  queue: z
    .object({
      peer: z.string(),
      resource: z.enum(['gpu', 'cpu']),
      jobs: Count.describe('how many jobs wait there for this resource, including this one'),
      backfillMs: BackfillMs,
      gpuLimit: Count.optional().describe("set if the job waits for the network's limit on its user's GPUs"),
      place: Count.optional().describe('1 if this job is next; absent if reputation or a lottery decides')
    })
    .optional()
    .describe('the queue in which the job stands best, as its provider reports it')
})

export const JobSchema = z.object({
  ...all(z.string(), 'job', 'name', 'trace', 'output'),
  ...all(Count, 'attempt', 'submittedAt', 'nodes'),
  maxNodes: Count.optional().describe('set if the job autoscales from `nodes` to this many providers'),
  totalGpus: Count.optional().describe('set with `--total-gpus`; `nodes` is then 1 until providers are chosen'),
  phase: z.enum(JobPhase),
  startedAt: Count.optional(),
  endedAt: Count.optional(),
  command: z.array(z.string()),
  image: z.string().optional().describe('its container image, with the digest'),
  apt: z.string().optional().describe('its Debian packages, with their versions'),
  preparing: z.string().optional().describe('what a provider is preparing, such as a model, until the program runs'),
  commit: z.string().optional().describe('with `--repository`: the git commit, from which the files may differ'),
  strict: z.boolean().optional().describe('whether it stops or fails on a known difference from the local run'),
  inPlace: z.boolean().optional().describe('whether it runs at the local paths of its project and home directory'),
  typedCommand: z
    .array(z.string())
    .optional()
    .describe('the command as typed, such as `uv run train.py`, if providers run a different one'),
  packageChanges: z
    .array(z.string())
    .optional()
    .describe("how its environment differs from the project's, such as `python 3.11 instead of 3.12`"),
  unshared: UnsharedField,
  cachedModels: CachedModelsField,
  hazards: HazardsField,
  restrictedBy: z.array(z.string()).optional().describe('the rules that restrict its providers, such as `--only mine`'),
  othersWaiting: Count.optional().describe('how many jobs of other users wait for its GPUs'),
  noLongerAllowed: z
    .array(z.string())
    .optional()
    .describe('providers that still run it, although a later ban or change of friends excludes them'),
  sync: z
    .object({ mode: z.enum(SYNC_MODES), started: z.boolean(), notes: z.array(z.string()) })
    .optional()
    .describe('with `--sync`: whether the mode became active in the latest attempt, and lines for the summary'),
  requested: z
    .object({ gpus: z.string().optional(), cpus: z.number(), memoryMib: z.number() })
    .optional()
    .describe('resources per provider, with `gpus` as in `--gpus`; 0 means any; absent if they were not recorded'),
  maxTimeMs: Count.optional().describe('the time limit of the latest attempt; absent if it was not recorded'),
  maxTimeBy: z.enum(['network', 'provider']).optional().describe('whose limit has shortened the default `maxTimeMs`'),
  isStopping: z.literal(true).optional().describe('it was asked to stop, and has not ended yet'),
  dryRun: z.literal(true).optional(),
  members: z.array(MemberSchema).describe('the planned, granted or leased providers, whichever is the latest'),
  lastRanOn: z
    .array(z.object(all(z.string(), 'peer', 'name')))
    .optional()
    .describe('the providers that last ran the program, if the job ended before it could restart'),
  mayGetFiles: z
    .literal(true)
    .optional()
    .describe('the job has ended, but an offline provider may still deliver files'),
  ...PRICE_FIELDS,
  cost: CostField,
  logParts: z.array(LogPartSchema).optional().describe('one for each attempt that ran; absent in the first'),
  tokenRate: TokenRateSchema.optional(),
  funnel: FunnelSchema.describe('how many providers were left after each step of the search'),
  outcome: OutcomeSchema.optional().describe('set in the phase `ended`, and sometimes in `finishing`'),
  progress: ProgressSchema.optional().describe("the program's latest report"),
  scalars: z
    .array(z.object({ run: z.string(), tag: z.string(), step: z.number(), value: z.number().nullable() }))
    .optional()
    .describe('the latest scalars that a running program logged with other libraries; absent if it reports'),
  held: z
    .object({ outcome: OutcomeSchema, untilAt: Count })
    .optional()
    .describe('set while the sandbox of a failed program is kept for debugging'),
  unreachableSinceAt: Count.optional().describe("set while the job's lead is silent: when it was last heard"),
  outdatedLead: z.string().optional().describe('set while the lead needs `swarm update`: its version and name'),
  mayRestart: z.literal(true).optional().describe('set with `unreachableSinceAt` if another provider may take over'),
  waiting: WaitingSchema.optional().describe('set while the job waits for busy providers or for pools'),
  unpayable: z
    .string()
    .optional()
    .describe('set while the job searches again, because it could not pay a provider that fits: why not'),
  waitsFor: z
    .array(z.object(all(z.string(), 'job', 'name')))
    .optional()
    .describe('in the phase `waiting`: the jobs that must succeed before this one is offered'),
  needsConfirmation: z
    .literal(true)
    .optional()
    .describe('it starts only once its plan is confirmed, as `swarm job wait` asks to in a terminal'),
  readyAt: Count.optional().describe('when its wait for other jobs was over'),
  refusal: z
    .object(all(z.string(), 'code', 'message'))
    .optional()
    .describe('the error that ended a job which waited for other jobs, as a submission would have got it'),
  leftOut: z.array(z.string()).optional().describe('what is missing from the results that it waited for'),
  inherited: z
    .object({ count: Count, paths: z.array(z.string()).describe('the first ones') })
    .optional()
    .describe('what the jobs that it waited for have written or deleted in its working directory')
})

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

export const SpanSchema = z.object({ step: z.string(), node: z.string(), startMs: z.number(), ms: z.number() })

export const JobNetworkSchema = z.object({
  paths: z
    .array(z.object({ attempt: Count, peer: z.string(), pair: PairSchema }))
    .describe('each leads from `peer` to `pair.peer`'),
  untold: z
    .array(z.object({ attempt: Count, peer: z.string(), reason: z.string() }))
    .describe('members that did not report their paths')
})

export const TimelineSchema = z.object({
  view: JobSchema,
  events: z.array(EventSchema),
  spans: z.array(SpanSchema),
  data: z.array(JobDataSchema).describe("the job's datasets, and how much of them each member has"),
  network: JobNetworkSchema.optional(),
  usage: z.array(MemberUsageSchema).optional().describe('utilization in the latest attempt, if reported'),
  idle: IdleSchema.optional().describe("set while the job's GPUs have been idle for minutes")
})

export const ReceiptSchema = z.object({
  ...all(z.string(), 'id', 'job', 'provider', 'requester'),
  dispute: z.string().describe('why the requester did not sign; empty if it signed or was not asked yet'),
  envelope: z.string().describe('the signed bytes in base64, from which all other fields are read'),
  role: z.enum(['requester', 'provider', 'both']),
  knownAs: KnownAsSchema,
  ...all(Count, 'attempt', 'epoch', 'startedAt', 'endedAt'),
  ...all(Count, 'unitMs', 'signedUnitMs', 'priceMicroPerGpuHour', 'amountMicro'),
  payment: PaymentSchema.optional(),
  units: z.array(z.string()),
  cause: EndCauseSchema,
  signed: z.enum(['both', 'provider']),
  speed: z
    .object({ family: z.string(), gpu: z.string(), gpus: Count, stepsPerSecond: z.number() })
    .optional()
    .describe('throughput that the requester observed; absent if the program reported no steps')
})

export const ReceiptsSchema = z.object({
  receipts: z.array(ReceiptSchema),
  next: z.string().optional().describe('with `limit`, set if there may be more: pass it as `after`')
})

/** The result of verifying a receipt. */
export const VerdictSchema = z.object({
  valid: z.boolean(),
  problems: z.array(z.string()),
  receipt: ReceiptSchema.optional()
})

export const EventHistorySchema = TimelineSchema.extend({ receipts: z.array(ReceiptSchema) })

const ProviderResultSchema = z.object({
  ...all(z.string(), 'peer', 'name', 'folder', 'reason'),
  sizeBytes: Count,
  missing: z.boolean().describe('the provider had no result or was unreachable'),
  isBackup: z.literal(true).optional().describe('a provider was lost, and the files are those of a whole backup'),
  leftBehind: z
    .string()
    .optional()
    .describe('sockets, links to nothing and deleted files; the result is complete without them'),
  writtenOutside: WrittenOutsideSchema.optional().describe(
    'what the program wrote outside of its results, the largest first; `inPlace` returns what is in `~` and `/tmp`'
  ),
  appends: AppendsSchema.optional().describe('the uploaded files that the program has only added to'),
  keptUntilAt: z
    .number()
    .optional()
    .describe('until when the provider keeps the result for later jobs; `folder` is empty if it was not downloaded'),
  downloadedTo: z
    .string()
    .optional()
    .describe('with an empty `folder`: where the result was last downloaded; it may have changed since')
})

export const ResultSchema = z.object({
  job: z.string(),
  output: z.string(),
  log: z.string().describe('absolute path of the log'),
  upload: ResultUploadSchema.optional().describe('set if the result goes to a bucket'),
  outcome: OutcomeSchema,
  packageChanges: z.array(z.string()).optional().describe("how the installed packages differ from the project's"),
  unshared: UnsharedField,
  cachedModels: CachedModelsField,
  hazards: HazardsField,
  providers: z.array(ProviderResultSchema),
  dropped: z
    .array(ProviderResultSchema)
    .optional()
    .describe('providers that the job continued or restarted without, and what has become of their files')
})

export const ForecastSchema = z.object({
  run: z
    .object({ ms: Count, leastMs: Count, mostMs: Count, spread: z.number().optional() })
    .optional()
    .describe('the run time; absent if no earlier run of the program succeeded'),
  startMs: Count.optional().describe(
    "time from submission to the program's start; absent until this node has started a job"
  )
})
