/** API schemas of a node's status, of what it offers, and of the providers that it finds. */
import * as z from 'zod'
import { LEVEL_NAMES } from '../machine/privileged/isolation.ts'
import { InstalledSchema } from '../core/code/schema.ts'
import { all, Count } from '../core/schema.ts'
import { KnownAsSchema } from './people/schema.ts'
import { MeterSchema } from '../core/usage/schema.ts'
import {
  ClockSchema,
  JoiningSchema,
  NetworkFileSchema,
  ReachabilitySchema,
  ReachViewSchema,
  RelayUsageSchema,
  DuplicateIdentitySchema
} from '../network/schema.ts'
import { KnownProviderSchema } from './history/schema.ts'
import {
  AdvertSchema,
  ListedPoolSchema,
  PoolSchema,
  ProviderSettingsSchema,
  Unit,
  PaymentSchema,
  MismatchSchema
} from './protocol-schema.ts'
import { ReputationSchema } from './receipts/schema.ts'
import { MembershipSchema } from './members/schema.ts'
import { OwnerSchema } from './tokens/schema.ts'

const IsOwn = z.literal(true).optional().describe('the requester is this node')

/** A lease on this provider's units. `epoch` is the provider's sequence number for it. */
export const LeaseSchema = z.object({
  job: z.string(),
  requester: z.string(),
  name: z.string().describe("the job's name"),
  ...all(Count, 'attempt', 'epoch', 'priceMicroPerGpuHour'),
  payment: PaymentSchema.optional(),
  friend: z.string().optional().describe("the requester's name, if a friend"),
  knownAs: KnownAsSchema,
  isOwn: IsOwn,
  isOwnService: z.literal(true).optional().describe("a replica of this node's service, which a drain stops last"),
  phase: z.enum(['held', 'leased', 'started', 'ending']),
  units: z.array(Unit),
  usage: z.array(MeterSchema).optional().describe('utilization; absent until the work has started')
})

const QueuedSchema = z.object({
  job: z.string(),
  requester: z.string(),
  friend: z.string().optional().describe("the requester's name, if a friend"),
  knownAs: KnownAsSchema,
  isOwn: IsOwn,
  sinceAt: Count,
  place: Count.optional().describe(
    'among the jobs with GPUs, or those without; absent if reputation or a lottery decides'
  ),
  nodes: Count.describe('how many providers it needs at once'),
  gpus: Count.describe('how many GPUs it needs here; 0 if it waits for the CPU'),
  totalGpus: Count.optional().describe('set if it needs this many GPUs on any number of providers'),
  gpuKind: z.string().optional().describe('the models and memory that it asks for, as in `--gpus`; absent for any')
})

export type QueuedView = z.infer<typeof QueuedSchema>

const Sandbox = z.enum(LEVEL_NAMES)

export const ProviderSchema = z.object({
  settings: ProviderSettingsSchema,
  leases: z.array(LeaseSchema),
  queue: z
    .array(QueuedSchema)
    .optional()
    .describe('the jobs that wait for this machine, next first; absent if none does'),
  draining: z.boolean().describe('whether the node accepts no new jobs until it is resumed'),
  drainsUntilAt: Count.optional().describe('the deadline at which running jobs are stopped'),
  imageSpace: z
    .object({ usedBytes: Count, maxBytes: Count })
    .optional()
    .describe('disk space of unpacked container images; absent if none run here'),
  isolation: z
    .object({
      sandbox: Sandbox,
      network: z.enum(['wireguard', 'streams']),
      ...all(z.boolean(), 'hasOwnUser', 'hidesFiles', 'hasOwnNetwork', 'limitsMemory')
    })
    .optional()
    .describe('how jobs are isolated; absent if no sandbox works or none was tried'),
  unavailable: z
    .array(z.object({ sandbox: Sandbox, missing: z.array(z.string()) }))
    .optional()
    .describe('stronger sandboxes that do not work here, strongest first'),
  notOffered: z.string().optional().describe('why this machine is not offered'),
  notOfferedCode: z.string().optional().describe('the same as a code, such as `disabled`, `paused` or `disk-full`'),
  strangersRefused: z
    .object({ code: z.enum(['needs-restart', 'cannot-confine']), reason: z.string() })
    .optional()
    .describe('`allow` includes strangers, but the node refuses them because it runs as root and is not confined'),
  isOwnerOnly: z
    .boolean()
    .optional()
    .describe('it serves only its owner, who has yet to confirm its recovery from a damaged file'),
  closed: z
    .object({ by: z.enum(['pause', 'hours']), untilAt: Count.optional() })
    .optional()
    .describe('set while it is paused or outside its hours'),
  hours: z.string().optional().describe('the setting `hours`; absent if it always accepts jobs'),
  endIdleMs: z.number().optional().describe('the setting `endIdleMs`; absent if idle jobs are never ended'),
  networkMaxTermMs: Count.optional().describe("the network's limit, which replaces `maxTermMs` for others' jobs"),
  dataHosts: z.array(z.string()).describe('the setting `dataHosts`'),
  pool: PoolSchema.optional().describe('set if this node is a pool; `settings` then describes one of its providers')
})

export const AlertSchema = z.object({
  rule: z.string(),
  text: z.string(),
  fix: z.string().describe('a command that helps, or empty'),
  severity: z.enum(['warning', 'note']).describe('a note is no reason to notify anyone'),
  sinceAt: Count
})

export const StatusSchema = z.object({
  ...all(z.string(), 'peer', 'name', 'network', 'version', 'dataDir'),
  joinLine: z
    .string()
    .describe('the command to join through this node; empty if it cannot be dialed or the network is private'),
  ...all(Count, 'pid', 'startedAt', 'connectedPeers'),
  confined: z.boolean().optional().describe('whether the node has given up root; `pid` is then that of its monitor'),
  addrs: z.array(z.string()).describe('addresses at which peers can dial this node, best first'),
  activeJobs: z.array(z.string()).describe("this node's own jobs that have not ended"),
  waitingJobs: z.array(z.string()).describe('those of them that wait for a provider or for another job'),
  pendingDeletions: Count.optional().describe('how many jobs have unconfirmed deletion requests; absent if none has'),
  paidJobs: z.array(z.string()).describe('those that end within a minute if this node stops paying'),
  warnings: z.array(z.string()).describe('what failed at startup, most important first'),
  joinAddresses: z.array(z.string()).describe('bootstrap addresses, of this node or of more reachable ones'),
  networkMark: z.string().optional().describe('distinguishes private networks with the same name'),
  membership: MembershipSchema.optional().describe('set in a managed network'),
  owner: OwnerSchema.optional().describe('the node whose join token this provider uses'),
  reachability: ReachabilitySchema,
  reach: ReachViewSchema.describe('how peers reach this node'),
  relaying: RelayUsageSchema.optional().describe('absent if this node has relayed nothing'),
  joinFailures: z
    .array(z.object({ address: z.string(), reason: z.string() }))
    .describe('bootstrap addresses that failed'),
  joining: JoiningSchema.describe('the state of bootstrapping'),
  provider: ProviderSchema,
  pools: z
    .array(PoolSchema.extend({ peer: z.string(), name: z.string() }))
    .optional()
    .describe("the pools that joined with this node's tokens"),
  alerts: z.array(AlertSchema).readonly().describe('alerts since the node started'),
  limits: z
    .object({
      relayMbps: z.number(),
      ...all(Count, 'leaveFreeBytes', 'trafficBytes', 'trafficUsedBytes'),
      powerLimit: z.string()
    })
    .describe("the owner's limits on bandwidth, traffic and GPU power"),
  networkFile: NetworkFileSchema.optional().describe('what the maintainers of an open network have signed'),
  twin: DuplicateIdentitySchema.optional().describe(
    "another machine with this node's key; the network sees only one of them"
  ),
  clock: ClockSchema.describe('clock skew'),
  installed: InstalledSchema.optional().describe('absent in nodes without their own copy of Swarm'),
  standing: ReputationSchema.describe("this node's reputation")
})

/** A provider that a search found. `advert` is the signed announcement of its resources. */
export const ListingSchema = z.object({
  peer: z.string(),
  advert: AdvertSchema,
  issuedAt: Count,
  self: z.boolean(),
  known: KnownProviderSchema.optional().describe("this node's experience with it, if any and if requested"),
  measured: z
    .object({ at: Count, verdict: z.enum(['fits', 'slow', 'busy', 'unknown', 'wrong']), teraflops: z.number() })
    .optional()
    .describe("this node's benchmark of its units"),
  broken: z
    .object({ peer: z.string(), unit: z.string(), at: Count, forMs: Count, untilAt: Count, proof: z.string() })
    .optional()
    .describe('it leased a unit twice at once; `proof` is base64, for the network maintainers'),
  friend: z.string().optional().describe('the friend who owns this machine'),
  roomMs: Count.optional().describe(
    'what this node can use there with priority over strangers, in time of the reference GPU'
  ),
  pool: ListedPoolSchema.optional().describe(
    'set for a pool, whose advert describes one provider; `freeUnits` includes those it could start'
  ),
  poolOf: z.string().optional().describe('the pool in this result that started this provider and counts it')
})

export const ProvidersSchema = z.object({
  providers: z.array(ListingSchema),
  seen: Count,
  matched: Count,
  unfit: z
    .array(z.object({ code: z.string(), count: Count, example: z.string(), mismatch: MismatchSchema.optional() }))
    .describe('if no provider matches: the reasons, and how many providers each excluded'),
  failed: z.array(z.string()).describe('a sentence for each node that stores adverts and could not be queried')
})
