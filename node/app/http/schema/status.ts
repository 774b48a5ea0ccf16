/** Schemas of a node: its status, page, peers and provider, and the file that the maintainers of its network sign. */
import * as z from 'zod'
import type { ProviderSettings } from '../../../../protocol/provider-settings.ts'
import { Egress, UdpReach } from '../../../../protocol/messages/messages.ts'
import type { LeaseView, NodeStatus, ProviderView } from '../../../jobs/node.ts'
import { MAX_LIST_BYTES } from '../../../../protocol/network/file-exclusions.ts'
import type { NetworkFileView } from '../../../network/maintainers/maintainers.ts'
import type { PeerView } from '../../../network/p2p/p2p.ts'
import { IMAGES, parseImages } from '../../../core/offering/images.ts'
import { parsePowerLimits, POWER_LIMITS } from '../../../core/offering/power-limit.ts'
import { ALLOWED, allowedEntry } from '../../../core/offering/allowed.ts'
import { HOURS, parseHours } from '../../../core/offering/hours.ts'
import { ReachKind, type ReachView } from '../../../network/reach.ts'
import { all, Count, Unit, VersionsSchema } from './common.ts'
import { MeterSchema } from './usage.ts'
import { PoolSchema } from './pools.ts'
import { DATA_HOSTS, parseDataHosts } from '../../../core/offering/data-hosts.ts'

const Settings: z.ZodType<ProviderSettings> = z.object({
  offering: z.boolean(),
  units: z.array(Unit),
  ...all(z.string(), 'region', 'name', 'runtimeMissing'),
  ...all(Count, 'priceMicroPerGpuHour', 'maxTermMs', 'maxArchiveBytes', 'diskMib'),
  allow: z.array(z.string()),
  ...all(z.array(z.string()).optional(), 'friends', 'banned', 'images', 'heldImages', 'environments'),
  heldVolumes: z.record(z.string(), z.array(z.object({ name: z.string(), sizeBytes: Count }))).optional(),
  strangersPart: z.number().optional(),
  ...all(z.boolean().optional(), 'attach', 'builds', 'leaving'),
  powerLimit: z.string().optional(),
  ...all(Count.optional(), 'imageMib', 'dataMib', 'buildMs', 'relays', 'leasesEndAt', 'exitsAt', 'offeredAgainAt'),
  versions: VersionsSchema,
  installedPythons: z.record(z.string(), z.array(z.string())).optional(),
  addrs: z.array(z.string()),
  notes: z.record(z.string(), z.string()),
  egress: z.enum(Egress).optional(),
  udp: z.enum([...Object.values(UdpReach), '']).optional(),
  withheld: z
    .array(z.object({ unit: z.string(), model: z.string(), reason: z.string(), ownUse: z.string().optional() }))
    .optional()
})

const LeaseSchema: z.ZodType<LeaseView> = z.object({
  ...all(z.string(), 'job', 'requester', 'name'),
  ...all(Count, 'attempt', 'epoch', 'priceMicroPerGpuHour'),
  friend: z.string().optional(),
  phase: z.enum(['held', 'leased', 'started', 'ending']),
  units: z.array(Unit),
  usage: z.array(MeterSchema).optional()
})

const Sandbox = z.enum(['full', 'userns', 'process'])

export const ProviderSchema: z.ZodType<ProviderView> = z.object({
  settings: Settings,
  leases: z.array(LeaseSchema),
  draining: z.boolean(),
  drainsUntilAt: Count.optional(),
  imageSpace: z.object({ usedBytes: Count, maxBytes: Count }).optional(),
  isolation: z
    .object({
      sandbox: Sandbox,
      network: z.enum(['wireguard', 'streams']),
      ...all(z.boolean(), 'hasOwnUser', 'hidesFiles', 'hasOwnNetwork', 'limitsMemory')
    })
    .optional(),
  unavailable: z.array(z.object({ sandbox: Sandbox, missing: z.array(z.string()) })).optional(),
  notOffered: z.string().optional(),
  isOwnerOnly: z.boolean().optional(),
  closed: z.object({ by: z.enum(['pause', 'hours']), untilAt: Count.optional() }).optional(),
  hours: z.string().optional(),
  dataHosts: z.array(z.string()).optional(),
  pool: PoolSchema.optional()
})

const ReachSchema: z.ZodType<ReachView> = z.object({
  kind: z.enum(ReachKind),
  text: z.string(),
  udp: z.enum([...Object.values(UdpReach), '']),
  seenAs: z.string().optional(),
  isPublic: z.boolean(),
  relays: z.array(z.string()),
  router: z
    .object({
      state: z.enum(['asking', 'works', 'none', 'behind-another']),
      method: z.enum(['NAT-PMP', 'UPnP']).optional(),
      externalAddress: z.string().optional(),
      why: z.string().optional()
    })
    .optional()
})

export const NetworkFileSchema: z.ZodType<NetworkFileView> = z.object({
  ...all(Count, 'version', 'madeAt', 'endsAt', 'threshold'),
  keepers: z.array(z.string()),
  seeds: z.array(z.object({ peer: z.string(), address: z.string() })),
  exclusions: z.array(z.object({ peer: z.string(), why: z.string(), untilAt: Count, isProven: z.boolean() })),
  withheld: z.object({ version: Count, peers: Count }).optional()
})

/** The signed file in base64, as maintainers send it to each other. */
export const PackedFileSchema = z.object({ file: z.base64().max(2 * MAX_LIST_BYTES) })

export const StatusSchema: z.ZodType<NodeStatus> = z.object({
  ...all(z.string(), 'peer', 'name', 'network', 'version', 'dataDir', 'joinLine'),
  ...all(Count, 'pid', 'startedAt', 'connectedPeers'),
  ...all(z.array(z.string()), 'addrs', 'activeJobs', 'warnings'),
  joinAddresses: z.array(z.string()).optional(),
  networkMark: z.string().optional(),
  owner: z.object({ peer: z.string(), name: z.string(), token: z.string(), hasJoined: z.boolean() }).optional(),
  reachability: z.object({ reachable: z.enum(['yes', 'no', 'unknown']), evidence: z.array(z.string()) }),
  reach: ReachSchema.optional(),
  relaying: z.object({ pairs: Count, bytes: Count }).optional(),
  joinFailures: z.array(z.object({ address: z.string(), reason: z.string() })),
  joining: z
    .object({
      through: z.object({ peer: z.string(), source: z.string() }).optional(),
      alone: z.object({ forMs: Count, unanswered: Count }).optional()
    })
    .optional(),
  provider: ProviderSchema,
  pools: z.array(PoolSchema.extend({ peer: z.string(), name: z.string() })).optional(),
  alerts: z
    .array(
      z.object({
        ...all(z.string(), 'rule', 'text', 'fix'),
        severity: z.enum(['warning', 'note']),
        sinceAt: Count
      })
    )
    .optional(),
  limits: z
    .object({
      relayMbps: z.number(),
      ...all(Count, 'leaveFreeBytes', 'trafficBytes', 'trafficUsedBytes'),
      powerLimit: z.string()
    })
    .optional(),
  networkFile: NetworkFileSchema.optional(),
  twin: z.object({ name: z.string(), addrs: z.array(z.string()), seenAt: Count }).optional(),
  clock: z
    .object({
      verdict: z.enum(['right', 'own', 'unclear', 'unknown']),
      aheadMs: z.number(),
      compared: Count,
      peers: z.array(z.object({ peer: z.string(), aheadMs: z.number() }))
    })
    .optional(),
  installed: z.object({ folder: z.string(), running: z.string(), newer: z.string().optional() }).optional(),
  standing: z.object({ gaveMs: Count, roomMs: Count, providers: Count }).optional()
})

const PeerSchema: z.ZodType<PeerView> = z.object({
  peer: z.string(),
  addrs: z.array(z.string()),
  connected: z.boolean(),
  direction: z.enum(['inbound', 'outbound']).optional(),
  rttMs: z.number().optional(),
  agent: z.string().optional(),
  lastSeenAt: Count.optional()
})

export const PeersSchema = z.object({ peers: z.array(PeerSchema) })

const Allowed = z.string().refine((entry) => allowedEntry(entry) === entry, `must be one of: ${ALLOWED}`)

/** What `swarm provider set` can change. Fields that are left out stay as they are. With `save`, the change also holds for later starts. */
export const ProviderPatchSchema = z
  .object({
    ...all(z.boolean(), 'offering', 'attach', 'save'),
    region: z.string().max(64),
    name: z.string().min(1).max(64),
    priceMicroPerGpuHour: Count,
    allow: z.array(Allowed).max(1024),
    maxTermMs: z.number().int().positive(),
    maxArchiveBytes: z.number().int().positive(),
    powerLimit: z.string().refine((text) => parsePowerLimits(text) !== undefined, `must be ${POWER_LIMITS}`),
    images: z
      .array(z.string())
      .max(100)
      .refine((words) => parseImages(words.join(',')) !== undefined, `must be ${IMAGES}`)
      .transform((words) => parseImages(words.join(','))!),
    dataHosts: z
      .array(z.string())
      .max(100)
      .refine((words) => parseDataHosts(words.join(',')) !== undefined, `must be ${DATA_HOSTS}`)
      .transform((words) => parseDataHosts(words.join(','))!),
    hours: z
      .string()
      .max(1000)
      .refine((text) => parseHours(text) !== undefined, `must be ${HOURS}`)
  })
  .partial()
  .strict()

export const MachineUsageSchema = z.object({ meters: z.array(MeterSchema) })

export const MissedQuery = z.object({ days: z.coerce.number().int().min(1).max(3650).default(30) })
export const MissedSchema = z.object({ jobs: Count, bestMicro: Count })

/** Times of the wall clock, in ms. */
export const HostedQuery = z.object({
  fromAt: z.coerce.number().int().nonnegative().default(0),
  toAt: z.coerce.number().int().nonnegative().max(Number.MAX_SAFE_INTEGER).default(Number.MAX_SAFE_INTEGER)
})
export const ContactedSchema = z.object({
  ...all(z.string(), 'job', 'requester', 'host'),
  ...all(Count, 'attempt', 'firstAt', 'receivedBytes', 'sentBytes'),
  friend: z.string().optional()
})
export const HostedSchema = z.object({
  ...all(z.string(), 'job', 'name', 'requester', 'cause'),
  ...all(Count, 'attempt', 'startedAt', 'endedAt', 'ranMs', 'amountMicro'),
  friend: z.string().optional(),
  gpus: z.array(z.string()),
  ...all(z.number().optional(), 'cpuMs', 'memoryMib', 'diskMib'),
  receivedBytes: Count.optional(),
  sentBytes: Count.optional()
})

/** A job of somebody else that runs here. */
export const EndJobSchema = z.object({ job: z.string().min(1).max(64) })

/** Without `forMs`, a pause lasts until it is ended. With `now`, jobs of others that run here are ended too. */
export const PauseSchema = z.object({
  forMs: z
    .number()
    .int()
    .min(1000)
    .max(365 * 86_400_000)
    .optional(),
  now: z.boolean().default(false)
})

/** Jobs that still run after `deadlineMs` are ended. With `stop`, the node stops when no job is left, and with `restart` too, it then starts again. */
export const DrainSchema = z.object({
  deadlineMs: z
    .number()
    .int()
    .min(0)
    .max(7 * 86_400_000)
    .optional(),
  stop: z.boolean().default(false),
  restart: z.boolean().default(false)
})

/**
 * With `force`, jobs of others that run here are ended first. Without it they prevent the shutdown. With `restart`, the node
 * starts again, with the version that is installed by then.
 */
export const ShutdownSchema = z.object({ force: z.boolean(), restart: z.boolean().default(false) })

export const NodeDashboardSchema = z.object({ url: z.string() })
/** An address of this machine. */
export const DashboardListenSchema = z.object({
  host: z.string().regex(/^[\w.:-]{1,253}$/, 'must be an address of this machine')
})
/** `fingerprint`: SHA-256 of the certificate. */
export const NetworkDashboardSchema = z.object({ url: z.string(), fingerprint: z.string() })
