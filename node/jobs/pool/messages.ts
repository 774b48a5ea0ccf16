/**
 * The messages between a pool and its providers. Both sides send a `pass`, which proves that they have the same join
 * token.
 */
import * as z from 'zod'
import { LEVEL_NAMES } from '../../machine/privileged/isolation.ts'

/**
 * The keys that select a handler in a `service` request between nodes. A provider sends its status with
 * `POOL_REPORT_KEY`, and the pool asks for a report now with `POOL_PROMPT_KEY`.
 */
export const POOL_REPORT_KEY = 'pool-report'
export const POOL_PROMPT_KEY = 'pool-prompt'

export const MAX_REASON_CHARS = 500
export const MAX_LEASES = 64
/** Large enough for the maximum number of units and leases. */
export const MAX_REPORT_CHARS = 2 ** 16
/** Large enough for the addresses of all requesters. */
export const MAX_REPLY_CHARS = 8 * 2 ** 20

const ShortText = z.string().max(128)
const ShortTextList = z.array(ShortText).max(64)
const Count = z.uint32()
const Flag = z.boolean().exactOptional()

/**
 * A provider's actual capabilities. `together` lists GPUs that can only be leased all at once, and `withoutNccl` those
 * on which NCCL cannot start. `versions` is described in `protocol/messages`.
 */
const CapabilitiesSchema = z.object({
  units: z.array(
    z.object({
      unit: ShortText,
      model: ShortText,
      vramMib: Count,
      memoryGb: z.number().min(0),
      claimed: z.boolean(),
      cpus: z.number().min(0),
      memoryMib: Count,
      compute: ShortText.exactOptional()
    })
  ),
  versions: z.object({
    swarm: ShortText,
    ray: ShortText,
    python: ShortText,
    arch: ShortText,
    driver: ShortText.exactOptional(),
    cuda: ShortText.exactOptional(),
    libc: ShortText.exactOptional(),
    sandbox: ShortText.exactOptional(),
    lacks: ShortText.exactOptional(),
    dataFiles: ShortText.exactOptional(),
    pythons: ShortTextList.exactOptional(),
    features: ShortTextList.exactOptional(),
    mixedArch: Flag,
    hub: Flag,
    images: Flag
  }),
  isolation: z.object({
    sandbox: z.enum(LEVEL_NAMES),
    network: z.enum(['wireguard', 'streams']),
    hasOwnUser: z.boolean(),
    hidesFiles: z.boolean(),
    hasOwnNetwork: z.boolean(),
    limitsMemory: z.boolean()
  }),
  together: z.array(ShortText).exactOptional(),
  withoutNccl: z.array(ShortText).exactOptional(),
  maxSlots: z.int(),
  egress: z.enum(['', 'internet']),
  builds: z.boolean(),
  strangersRefused: z.string().max(MAX_REASON_CHARS).exactOptional()
})
export type PoolProviderCapabilities = z.infer<typeof CapabilitiesSchema>

export const ReportSchema = z.object({
  pass: ShortText,
  slot: z.int().min(0).max(65_535),
  phase: z.enum(['starting', 'idle', 'busy', 'draining', 'drained']),
  reason: z.string().max(MAX_REASON_CHARS).exactOptional(),
  leases: z.array(z.object({ job: ShortText, attempt: Count, requester: ShortText })).max(MAX_LEASES),
  // The provider's capabilities. A report is accepted even if they come from a newer version and cannot be parsed.
  offer: CapabilitiesSchema.optional().catch(undefined)
})
export type Report = z.infer<typeof ReportSchema>

export const ReplySchema = z.object({
  /** Empty until the owner has admitted the pool. */
  pass: ShortText,
  drain: z.boolean(),
  /**
   * The requesters that recently contacted the pool. A new provider behind NAT cannot be dialed yet, so it dials them.
   */
  requesters: z.array(z.object({ peer: ShortText, addrs: z.array(z.string()) }))
})
export type Reply = z.infer<typeof ReplySchema>
