/** Request and response schemas of the job routes. */
import { isAbsolute } from 'node:path'
import { EnvironmentAliases } from '../../lease/environment/aliases.ts'
import { Declarations } from '../../lease/environment/check/declarations.ts'
import { CondaSpec, isTooLarge } from '../../lease/environment/conda/spec.ts'
import * as z from 'zod'
import { DAY_MS } from '../../core/text/duration.ts'
import { LOGIN } from '../../machine/privileged/mounts/local-paths.ts'
import { type EarlierSubmission, SINGLE_JOB_FIELDS, type SingleJobField } from '../../jobs/job.ts'
import { commaList } from '../../core/text/comma-list.ts'
import { MAX_SCRIPT_CHARS, plainName } from '../../jobs/fields/kinds.ts'
import { apiSchema, apiShape } from '../../jobs/fields/schema.ts'
import { PHASES } from '../../jobs/fields/table.ts'
import { JOB_STATES } from '../../jobs/history/query.ts'
import { parseTarget, TARGETS } from '../../core/notify/target.ts'
import { AbsolutePath, JobParam, Needs } from './common.ts'
import { ShownPricesSchema } from './models.ts'
import { BucketUrl } from './data.ts'
import { MAX_REQUIREMENTS_BYTES } from '../../../protocol/provider/demands.ts'
import { SYNC_ONLY_IN_JOBS } from '../../jobs/fields/sync.ts'
import { isUrl, MAX_URL_CHARS } from '../../files/buckets/address.ts'
import { all, Count } from '../../core/schema.ts'
import { Port, Rank } from './forward.ts'
import { RANGE_ONLY_IN_JOBS } from '../../jobs/fields/range.ts'
import { INPUT_KINDS } from '../../files/transfer/job-input.ts'
import { pathProblem } from '../../files/archive/names.ts'
import { TOTAL_ONLY_IN_JOBS } from '../../jobs/fields/total.ts'

export const PythonVersion = z.string().regex(/^3\.\d{1,2}$/, 'must be a version like 3.12')

/** A valid shell variable name. Variables with other names would not reach the program. */
const EnvName = z
  .string()
  .regex(/^[A-Za-z_][A-Za-z0-9_]*$/, 'must be letters, digits and _, and not start with a digit')

const PhaseTimes = Object.fromEntries(
  Object.entries(PHASES).map(([phase, { kind }]) => [`${phase}Ms`, apiSchema(kind).optional()])
) as Record<`${keyof typeof PHASES}Ms`, z.ZodOptional<z.ZodType<number, number>>>

/** Timeouts of the job's phases. `protocol/limits.ts` defines the values that providers accept. */
const TimesSchema = z.strictObject({ ...PhaseTimes, ...apiShape('times') })

/** The name of a study, a service or a data set. */
export const ProgramName = apiSchema(plainName)

/**
 * A remote dataset source: a URL, a hub model or a job's result. The node parses it, because its errors explain what is
 * accepted.
 */
const DataAddress = z
  .string()
  .max(MAX_URL_CHARS)
  .refine(
    (text) => /^(hf|job):/.test(text) || isUrl(text),
    'must be an absolute path, a URL, the address of a model like hf:OWNER/MODEL, or the result of an earlier job as job:JOB'
  )

/** The working directory to upload. Empty if the job runs only from its image. */
export const PackedFolder = z.string().refine((path) => path === '' || isAbsolute(path), 'must be an absolute path')

/**
 * A working directory to pack. `without` lists files that hold secrets and are never packed. `alsoFrom` lists extra
 * directories whose files are packed as if they were at its root.
 */
export const FolderSchema = z
  .object({
    dir: PackedFolder,
    without: z.array(AbsolutePath).default([]),
    alsoFrom: z.array(AbsolutePath).max(8).default([])
  })
  .strict()

/**
 * The recipe: the flags and command of `swarm run`, saved for a re-run. The node stores them without interpreting them.
 * `typedCommand` is shown in job lists instead of a generated command.
 */
const RecipeSchema = z.object({
  flags: z
    .record(
      z.string().max(64),
      z.union([z.string().max(MAX_SCRIPT_CHARS), z.boolean(), z.array(z.string().max(MAX_SCRIPT_CHARS)).max(256)])
    )
    .refine((flags) => Object.keys(flags).length <= 64, 'must have at most 64 flags'),
  jobFile: AbsolutePath.optional(),
  command: z.array(z.string()).max(1024).optional(),
  typedCommand: z.array(z.string()).max(1024).optional(),
  without: z.array(AbsolutePath).optional(),
  hadInput: z.boolean().optional().describe('whether standard input was a file or a pipe')
})

const UploadTo = z.object({ url: BucketUrl })

const Mib = z.number().min(0)

/**
 * The memory layout of a model that may be split across GPUs. `memberMib` is each member's overhead. `firstMib` and
 * `lastMib` are the extra memory of rank 0 and of the last rank. `smaller` lists smaller quantizations.
 */
const SplitSchema = z.object({
  layers: z.number().int().min(1).max(4096),
  layerMib: z.number().positive(),
  ...all(Mib, 'memberMib', 'firstMib', 'lastMib'),
  data: ProgramName,
  firstHasData: z.boolean(),
  isolation: z.literal('network').optional(),
  token: z.object({ roundTrips: z.number().min(0), readMib: Mib }).optional(),
  smaller: z
    .array(z.object({ label: z.string().max(256), totalMib: Mib }))
    .max(256)
    .optional()
})

const InnerPath = z.string().refine((path) => path === '' || pathProblem(path) === undefined, 'must be a relative path')

/**
 * The fields of a job submission. `modulesIn` lists subdirectories to add to Python's module search path. In
 * `packages`, `lostConda` means that they replace the project's conda environment. `raylessImports` is set if the
 * program does not need Ray, and lists the preinstalled packages that it may import.
 */
const SubmitFields = z.strictObject({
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
  declared: Declarations.optional().describe(
    'what the project declares, which providers compare with what is installed'
  ),
  local: z
    .object({
      changes: z.array(z.string()).optional(),
      aliases: EnvironmentAliases.optional(),
      withPypiTorch: z
        .string()
        .max(MAX_REQUIREMENTS_BYTES)
        .optional()
        .describe("replaces `packages.text` if no provider can take the user's build of torch")
    })
    .optional()
    .describe("how the job differs from the user's Python environment, and what its scripts call that environment"),
  project: z
    .object({
      version: z
        .string()
        .max(128)
        .regex(/^[\w.+!-]+$/, 'must be a version')
        .optional()
    })
    .optional(),
  repository: z
    .strictObject({
      subdir: InnerPath,
      head: z
        .object({ commit: z.string().regex(/^([0-9a-f]{40}|[0-9a-f]{64})$/), branch: InnerPath, object: z.base64() })
        .optional(),
      hasHistory: z.boolean().optional(),
      stateFile: z.string().startsWith('/').optional(),
      historyFile: z.string().startsWith('/').optional(),
      problem: z.string().optional()
    })
    .optional()
    .describe('upload the git repository of which the working directory is `subdir`, with this commit object'),
  localPaths: z
    .object(all(AbsolutePath, 'project', 'home'))
    .optional()
    .describe("the real paths of the upload and of the home directory on the user's machine"),
  timeZone: z.string().max(256).optional().describe("the user's time zone, which is the default for the variable TZ"),
  login: z.string().regex(LOGIN).optional().describe("the user's name, which a job gets with her home directory"),
  libraryVariables: z
    .record(z.string().max(64), z.string().max(256))
    .optional()
    .describe("the shell's thread counts and seeds, which are defaults for the job's variables"),
  isDisplaced: z.boolean().optional().describe('whether the job runs at /work only because it cannot run in place'),
  modulesIn: z
    .array(z.string().regex(/^\w[\w./-]*$/, 'must be a directory inside the working directory'))
    .max(16)
    .optional(),
  data: z
    .array(
      z.strictObject({
        name: ProgramName,
        path: z.union([AbsolutePath, DataAddress]).optional(),
        placeIn: z
          .string()
          .max(1024)
          .optional()
          .describe('for a large path of `include`: the directory of the upload that gets its files'),
        except: z.array(z.string().max(4096)).optional().describe('with `placeIn`: the paths in it that stay out'),
        convertedFrom: z
          .union([AbsolutePath, DataAddress])
          .optional()
          .describe(
            'the original of the file `path`, whose rules apply; the node keeps a copy of `path` until the job ends'
          ),
        hub: z
          .url({ protocol: /^https?$/ })
          .max(1024)
          .optional()
      })
    )
    .max(32)
    .default([]),
  after: z.array(z.string().min(1).max(64)).max(32).optional(),
  split: SplitSchema.optional().describe('the GPU memory of a model that may be split if no single GPU fits'),
  trustsMembers: z.boolean().optional().describe('the plan warns if a member is a stranger'),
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

export const SubmitSchema = SubmitFields.extend({
  marksStderr: z.boolean().optional(),
  stdin: z.enum(INPUT_KINDS).optional(),
  unapplied: z
    .strictObject({
      root: AbsolutePath.describe("the uploaded directory, on the user's machine"),
      jobs: z.array(
        z.strictObject({
          job: z.string().max(64),
          project: AbsolutePath,
          workingDir: AbsolutePath,
          isInPlace: z.boolean(),
          refusal: z.string().max(1024).optional().describe('why this job must not get its files')
        })
      )
    })
    .optional()
    .describe(
      "the project's jobs whose results it lacks, the oldest first; this job gets the files of those in `after`"
    ),
  reserveOutput: z.boolean().optional().describe('if `output` exists, use `output-2` and so on')
}).refine(({ command, image }) => command.length > 0 || image !== undefined, {
  path: ['command'],
  error: 'must name a program, unless an image has one'
})

/** The job template of a study, map or service: a submission without the fields that differ per job. */
export const ProgramJobSchema = SubmitFields.omit(
  Object.fromEntries(SINGLE_JOB_FIELDS.map((name) => [name, true])) as Record<SingleJobField, true>
)
  .refine(({ needs }) => needs.sync === undefined, { path: ['needs', 'sync'], error: SYNC_ONLY_IN_JOBS })
  .refine(({ needs }) => needs.maxNodes === undefined, { path: ['needs', 'maxNodes'], error: RANGE_ONLY_IN_JOBS })
  .refine(({ needs }) => needs.totalGpus === undefined, { path: ['needs', 'totalGpus'], error: TOTAL_ONLY_IN_JOBS })

/** The job of a pipeline step. The step supplies its name, working directory and output. */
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

const NamedDigest = z.object(all(z.string(), 'name', 'sha256'))

export const EarlierSubmissionSchema: z.ZodType<EarlierSubmission> = RecipeSchema.extend({
  job: z.string(),
  command: z.array(z.string()),
  variables: z.array(z.string()),
  archive: z.string(),
  data: z.array(NamedDigest).optional(),
  image: NamedDigest.optional().describe('its container image, or else its Debian packages'),
  inputs: z
    .object({
      packages: z.string().describe('a digest of the requested packages'),
      after: z.array(z.string()),
      results: z.array(z.object(all(z.string(), 'name', 'job'))).describe('the datasets that are results of jobs')
    })
    .optional()
    .describe('absent if the job has not recorded them')
})

export const ValueHashesSchema = z.object({
  hashes: z
    .array(z.hash('sha256'))
    .describe('for each value, the SHA-256 of the compact JSON array `[job, name, value]`')
})

const CURVE_NAME = all(z.string(), 'run', 'tag')

/**
 * A forecast request. `gpu` is a model such as `rtx4090`, or `cpu`. `bytes` is the size of the upload to the providers.
 */
export const ForecastAskSchema = z.object({
  command: z.array(z.string()).min(1).max(1024),
  gpu: z.string().max(64).default('cpu'),
  gpus: z.number().int().positive().max(64).default(1),
  nodes: z.number().int().positive().max(1024).default(1),
  bytes: Count.default(0)
})

/** A request for a job's result. With `output`, the result is unpacked again into that directory. */
export const ResultAskSchema = z.object({
  output: AbsolutePath.optional(),
  folder: AbsolutePath.optional().describe(
    "the caller's current directory; a new `output` in it, or in the job's working directory, gets a .gitignore"
  ),
  uploadTo: UploadTo.optional()
})
/** The `swarm run` flags that a re-run may override. None of them refers to a local file. */
export const OVERRIDABLE_FLAGS = [
  ...(['nodes', 'maxNodes', 'minNodes', 'gpus', 'cpus', 'memory', 'region', 'maxPrice', 'acceptClaimed'] as const),
  ...(['maxTime', 'maxCost', 'duration', 'wait', 'prefer', 'name', 'note', 'totalGpus'] as const)
]
/**
 * A request to re-run a job. `flags` holds overrides by flag name, with values as on the command line. Null removes a
 * flag.
 */
export const AgainSchema = z.object({
  flags: z.partialRecord(z.enum(OVERRIDABLE_FLAGS), z.union([z.string().max(256), z.boolean(), z.null()])).default({}),
  dryRun: z.boolean().default(false).describe('only plan the job, and list its `differences`'),
  prices: ShownPricesSchema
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
export const ConfirmSchema = z.object({
  accept: z.boolean(),
  inAdvance: z.boolean().optional().describe('with `accept`: confirm every plan that the job gets from now on')
})
const ExtensionMs = z
  .int()
  .min(1)
  .max(365 * DAY_MS)
export const ExtendSchema = z
  .object({
    waitMs: ExtensionMs.optional().describe('for a queued job; counted from now'),
    maxTimeMs: ExtensionMs.optional().describe('for a running job; counted from its start')
  })
  .refine(({ waitMs, maxTimeMs }) => (waitMs === undefined) !== (maxTimeMs === undefined), 'give waitMs or maxTimeMs')
/** `provider` is a member's name or peer id. */
export const ReplaceSchema = z.object({ provider: z.string().min(1).max(128), now: z.boolean().default(false) })
export const DashboardSchema = z.object({ url: z.string(), page: z.string() })
/** `address` and `token` are for Ray's clients, such as `ray job submit`. */
export const RayDashboardSchema = DashboardSchema.extend({ address: z.string(), token: z.string() })

/** Local ports to forward into a job. `local` defaults to the job's port number, and 0 picks any free port. */
export const ForwardSchema = z.object({
  ports: z
    .array(z.object({ port: Port, rank: Rank.optional(), local: z.number().int().min(0).max(65_535).optional() }))
    .min(1)
    .max(64)
})

/** A non-negative integer in a query string. */
const QueryInteger = z
  .string()
  .regex(/^\d{1,15}$/, 'must be a whole number')
  .transform(Number)
const Flag = z.enum(['true', 'false']).transform((value) => value === 'true')

/** The maximum number of jobs per page. */
export const MAX_PAGE = 1000

const PageLimit = QueryInteger.refine((value) => value >= 1 && value <= MAX_PAGE, `must be from 1 to ${MAX_PAGE}`)
/** A comma-separated list of job states. */
const States = z
  .string()
  .transform(commaList)
  .refine(
    (states) => states.length > 0 && states.every((state) => JOB_STATES.includes(state)),
    `must be among ${JOB_STATES.join(', ')}`
  )

/** With `plans=false`, the list excludes dry runs, and plans that were declined or never confirmed. */
export const JobsQuery = z.object({
  limit: PageLimit.optional(),
  before: JobParam.shape.job.optional(),
  state: States.optional(),
  sinceAt: QueryInteger.optional(),
  name: z.string().max(64).optional(),
  text: z.string().max(256).optional(),
  plans: Flag.optional(),
  id: z.string().max(18).optional()
})
const KeepWaiting = Flag.optional().describe('do not fail when the job has been unreachable for ten minutes')
/** With `marks`, the log keeps the markers that delimit stderr. */
export const LogsQuery = z.object({
  offset: QueryInteger.optional(),
  tail: QueryInteger.optional().describe(
    'skip all but this many complete lines; the response header `swarm-log-offset` gives their offset'
  ),
  follow: Flag.optional(),
  marks: Flag.optional(),
  keepWaiting: KeepWaiting
})
/** `peer` is the provider whose folder has the file. */
export const FileQuery = z.object({
  peer: z.string(),
  path: z.string().min(1).max(4096),
  limit: QueryInteger.optional()
})
export const WaitQuery = z.object({
  until: z.enum(['planned', 'running', 'ended']).optional(),
  keepWaiting: KeepWaiting
})
export const AttachQuery = z.object({ program: z.enum(['shell', 'ssh', 'stdin']), rank: QueryInteger.optional() })
export const EventsQuery = z.object({ job: z.string().optional(), sinceAt: QueryInteger.optional() })
/** The query for the totals of compute provided and consumed. */
export const GivenTakenQuery = z.object({ sinceAt: QueryInteger.optional() })
export const ReceiptsQuery = z.object({
  job: z.string().optional(),
  sinceAt: QueryInteger.optional(),
  order: z.enum(['newest', 'oldest']).optional(),
  limit: PageLimit.optional(),
  after: z.string().optional()
})
