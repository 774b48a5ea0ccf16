/** API schemas for types declared in `protocol/`, which cannot import zod. The compiler checks that they match. */
import * as z from 'zod'
import { Egress, EndCause, UdpReach } from '../../protocol/messages/messages.ts'
import type { Outcome, ResourceAdvert, UnitOffer } from '../../protocol/messages/messages.ts'
import type { PoolView } from '../../protocol/pool/types.ts'
import type { ProviderSettings } from '../../protocol/provider-settings.ts'
import { all, Count } from '../core/schema.ts'

export const Unit: z.ZodType<UnitOffer> = z.object({
  unit: z.string(),
  model: z.string(),
  vramMib: Count,
  memoryGb: z.number().nonnegative(),
  claimed: z.boolean(),
  cpus: z.number().nonnegative(),
  memoryMib: Count,
  compute: z.string().optional()
})

export const PaymentSchema = z
  .object({
    currency: z.string().describe('such as `USD`; `TEST` for test tokens'),
    chain: z.string().optional().describe('the chain of the payment channel; absent if a statement bills it')
  })
  .describe('how the price is paid; absent if it is in credits')

/** The software versions and capabilities of a provider. The fields are described in `protocol/messages`. */
export const VersionsSchema = z.object({
  ...all(z.string(), 'swarm', 'ray', 'python', 'arch'),
  ...all(z.string().optional(), 'driver', 'cuda', 'libc', 'dataFiles', 'sandbox', 'lacks'),
  pythons: z.array(z.string()).optional(),
  features: z.array(z.string()).optional(),
  ...all(z.boolean().optional(), 'mixedArch', 'hub', 'images')
})

export const EndCauseSchema = z.enum(EndCause)

export const OutcomeSchema: z.ZodType<Outcome> = z.object({
  cause: EndCauseSchema,
  exitCode: z.number().int(),
  ...all(z.string(), 'signal', 'peer', 'detail'),
  lastLines: z.array(z.string()),
  reasonCode: z.string().optional().describe('refines `cause`; newer versions may add codes'),
  diagnosis: z
    .object({
      differences: z.array(z.string()).optional().describe('how a strict job differs from its project'),
      setupSummary: z.string().optional().describe('how the setup script ended'),
      isTorchBuild: z.boolean().optional().describe('the failure concerns a CUDA build of torch')
    })
    .optional(),
  ...all(z.string().optional(), 'apart', 'restriction')
})

export const MismatchSchema = z.object(all(z.string(), 'field', 'asked', 'have')).describe('the fields of `example`')

export const ProviderSettingsSchema: z.ZodType<ProviderSettings> = z.object({
  offering: z.boolean(),
  units: z.array(Unit),
  ...all(z.string(), 'region', 'name', 'runtimeMissing'),
  ...all(Count, 'priceMicroPerGpuHour', 'maxTermMs', 'maxArchiveBytes', 'diskMib'),
  allow: z.array(z.string()),
  ...all(z.array(z.string()).optional(), 'friends', 'banned', 'images', 'heldImages', 'environments'),
  heldVolumes: z.record(z.string(), z.array(z.object({ name: z.string(), sizeBytes: Count }))).optional(),
  currency: z.string().optional().describe('of the price; absent for credits'),
  chargeFriends: z.boolean().optional(),
  maxOrphanMs: z.number().optional(),
  strangersPart: z.number().optional(),
  ...all(z.boolean().optional(), 'attach', 'builds', 'hasPrivateIndex', 'leaving'),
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

export const AdvertSchema: z.ZodType<ResourceAdvert> = z.object({
  type: z.literal('resourceAdvert'),
  ...all(Count, 'seq', 'freeUnits', 'diskMib', 'priceMicroPerGpuHour', 'ttlMs'),
  payment: PaymentSchema.optional(),
  name: z.string(),
  region: z.string(),
  units: z.array(Unit),
  versions: VersionsSchema,
  addrs: z.array(z.string()),
  notes: z.record(z.string(), z.string())
})

const POOL_REASON_FIELDS = all(z.string().optional(), 'pending', 'problem')

export const PoolSchema = z.object({
  ...all(Count, 'max', 'starting', 'idle', 'busy', 'stopping'),
  providers: z.array(z.string()),
  ...POOL_REASON_FIELDS,
  retryInMs: z.number().optional()
}) satisfies z.ZodType<PoolView>

export const ListedPoolSchema = z.object({ ...all(Count, 'max', 'running', 'freeUnits'), ...POOL_REASON_FIELDS })

export const AwaitedPoolSchema = z.object({
  peer: z.string(),
  starting: Count,
  expectedMs: z.number(),
  ...POOL_REASON_FIELDS
})
