/**
 * Schemas of the status report that one machine sends to another, and of the API's list of machines. The size limits
 * bound what a peer can send.
 */
import * as z from 'zod'
import { all, Count } from '../core/schema.ts'

export const MAX_NAME_CHARS = 200
export const MAX_TEXT_CHARS = 1000
export const MAX_ROWS = 256
export const MAX_WARNINGS = 32
/** Ten years. */
export const MAX_SPAN_MS = 315_360_000_000

const Name = z.string().max(MAX_NAME_CHARS)
const Text = z.string().max(MAX_TEXT_CHARS)
/** Not an enum, because later versions may add codes. */
const Code = z.string().regex(/^[a-z-]{1,32}$/)
const Currency = z.string().regex(/^[A-Z]{3,8}$/)
const Time = Count.max(Date.UTC(9999, 0))

const MachineUnitSchema = z.object({
  model: Name.describe('such as `rtx4090`, or `cpu`'),
  memoryGb: z.number().nonnegative(),
  claimed: z.boolean().describe('whether its owner only claims to have it')
})

const UtilizationSchema = z.object({
  busy: Count.describe('how many of the units run jobs of Swarm'),
  utilisationPct: z.number().min(0).max(100).optional().describe('the mean of the busy units')
})

const DetailsSchema = z.object({
  notOffered: Text.optional().describe('why it offers nothing, as its `swarm status` says'),
  warnings: z.array(Text).max(MAX_WARNINGS),
  jobs: z
    .array(z.object({ ...all(Name, 'job', 'name', 'requester'), units: Count }))
    .max(MAX_ROWS)
    .describe('the jobs that run there'),
  month: Name,
  providedMs: Count.describe('unit time that others have used in this month'),
  earned: z.array(z.object({ currency: Currency, micro: Count })).max(MAX_ROWS)
})

export const ReportSchema = z.object({
  name: Name,
  version: Name,
  units: z.array(MachineUnitSchema).max(MAX_ROWS).describe('its GPUs, or its CPU'),
  use: UtilizationSchema.optional().describe('absent if it is offline, or does not share its use'),
  notOffered: Code.optional().describe('why it offers you nothing, such as `paused`, `disk-full` or `not-allowed`'),
  warnings: z.array(Code).max(MAX_WARNINGS).describe('such as `gpu-hot`, `disk-low` or `outdated`'),
  price: z
    .object({
      microPerHour: Count,
      currency: Currency.optional().describe('absent for credits')
    })
    .optional()
    .describe('what you would pay for a unit'),
  isFromAdvert: z
    .literal(true)
    .optional()
    .describe('it sends no report, so it may charge you less, or refuse your jobs'),
  isTemporary: z.literal(true).optional().describe('it belongs to a pool or to CI, or runs for a set time'),
  hasNeverProvided: z.literal(true).optional().describe('neither it nor a machine with its tokens has run any job'),
  hasToken: z.boolean().optional().describe('whether it joined with a token; absent if it has not said so'),
  details: DetailsSchema.optional().describe("only from a machine that counts this node as its owner's")
})

const Span = Count.max(MAX_SPAN_MS)

const ReportedJobSchema = z.object({
  id: Name,
  user: Name.optional(),
  nodes: z.uint32().min(1),
  count: Count.max(MAX_ROWS).describe('how many GPUs it needs here'),
  totalGpus: z.uint32().min(1).optional().describe('set if its providers may give different numbers of GPUs'),
  gpus: z.array(Count.max(MAX_ROWS)).max(MAX_ROWS).describe('the GPUs that it holds, or that would fit it'),
  ...all(Span, 'maxTimeMs', 'ageMs'),
  leftMs: Span.optional().describe('absent if it waits'),
  yielded: z.array(Count).max(MAX_ROWS).optional().describe('the GPUs that maps are expected to return for it'),
  ...all(z.boolean().optional(), 'isReserved', 'isService', 'isYielding', 'isLimited'),
  backfillMs: Span.optional()
})

const QueueReportSchema = z.object({
  jobs: z.array(ReportedJobSchema).max(MAX_ROWS).describe('the waiting ones in the order of service'),
  omitted: Count.optional(),
  opensInMs: Span.optional().describe('0 if it accepts jobs now; absent if nobody knows when it will'),
  ...all(Span.optional(), 'closesInMs', 'backfillMs')
})

/** A report as it is sent. An invalid `queue` leaves the rest usable. */
export const SentReportSchema = ReportSchema.extend({ queue: QueueReportSchema.optional().catch(undefined) })

export const KnownMachineSchema = z.object({
  lastContactAt: Time,
  token: z.string().optional(),
  report: ReportSchema.optional()
})

export const MachineSchema = ReportSchema.extend({
  peer: z.string(),
  warnings: z.array(z.string()).describe('such as `gpu-hot`, `disk-low` or `outdated`'),
  relation: z.enum(['self', 'mine', 'friend', 'member']),
  friend: z.string().optional().describe('the friend who owns it'),
  member: z.string().optional().describe('in a managed network, its person as `member:NAME`'),
  attestedImage: z.string().optional().describe('the image that it has proved with a TPM quote'),
  isOnline: z.boolean().describe('if not, the other fields are those of the last contact'),
  lastContactAt: Count.optional().describe('absent if there was none')
})

export const MachinesSchema = z.object({ machines: z.array(MachineSchema) })

const QueueMachineSchema = z.object({
  ...MachineSchema.pick({ peer: true, name: true, notOffered: true }).shape,
  gpus: Count,
  unknown: z.enum(['offline', 'no-answer', 'outdated', 'not-shared']).optional().describe('why its jobs are missing'),
  omitted: Count.optional().describe('how many jobs at the end of a long queue are missing'),
  hasFreeGpu: z.literal(true).optional().describe('it has an idle GPU that no reservation limits'),
  backfillMs: Count.optional().describe('it has idle, reserved GPUs; a job with at most this time limit starts now')
})

const QueueJobSchema = z.object({
  id: z.string().describe('identifies the row; it is not a job ID'),
  isTotal: z.literal(true).optional().describe('whether its providers may give different numbers of its `gpus`'),
  state: z.enum(['running', 'waiting']),
  own: z
    .object(all(z.string(), 'job', 'name'))
    .optional()
    .describe('only for jobs of this node'),
  user: z
    .string()
    .optional()
    .describe(
      'only in a private network, if the user agreed; for a restricted job, only on a machine where it runs or waits'
    ),
  member: z.string().optional().describe('in a managed network, the member whose job it is, if this node may know'),
  hosted: z
    .object({
      ...all(z.string(), 'job', 'requester'),
      user: z.string().optional().describe('the name under which this node knows the requester'),
      isVerified: z.boolean().describe("whether that is a friend's name, or one that an admin has signed")
    })
    .optional()
    .describe('only for jobs that run or wait on this machine'),
  gpus: Count.describe('on all nodes together; 0 for a CPU job'),
  nodes: Count,
  maxTimeMs: Count,
  queuedAt: Count.optional(),
  startAt: Count.optional().describe('for a waiting job, an estimate from time limits; absent if there is none'),
  untilAt: Count.optional().describe('when its time limit ends'),
  needsConfirmation: z.literal(true).optional().describe('for an own job that waits for its plan to be confirmed'),
  givesUpAt: Count.optional().describe('for an own waiting job: when its `--wait` ends'),
  isYielding: z.literal(true).optional().describe("a map's worker, which returns its units to jobs that go before it"),
  isLimited: z.literal(true).optional().describe("it waits for the network's limit on its user's GPUs"),
  isReserved: z.boolean().describe('whether providers keep GPUs for this waiting job'),
  backfillMs: Count.optional().describe('for an own job: it would start now with at most this time limit'),
  machines: z
    .array(z.object({ peer: z.string(), gpus: z.array(Count).describe("positions among the machine's GPUs") }))
    .describe('where it runs, or is expected to')
})

export const QueueSchema = z.object({
  at: Count.describe("the node's time"),
  machines: z.array(QueueMachineSchema),
  jobs: z.array(QueueJobSchema).describe('running jobs by their end, then waiting jobs by their start')
})

export type NetworkQueue = z.infer<typeof QueueSchema>
export type QueueMachine = z.infer<typeof QueueMachineSchema>
export type QueueJob = z.infer<typeof QueueJobSchema>
export type ReportedJob = z.infer<typeof ReportedJobSchema>
export type QueueReport = z.infer<typeof QueueReportSchema>
export type SentReport = z.infer<typeof SentReportSchema>
export type Report = z.infer<typeof ReportSchema>
export type MachineDetails = z.infer<typeof DetailsSchema>
export type KnownMachine = z.infer<typeof KnownMachineSchema>
export type MachineView = z.infer<typeof MachineSchema>
