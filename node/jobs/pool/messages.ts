/** What a pool and its providers send each other. Both show their pass, which proves that they have the same join token. */
import * as z from 'zod'
import { LEVEL_NAMES } from '../../machine/privileged/isolation.ts'

/** Keys of services, like those of check-ins. */
export const REPORT = 'pool-report'
export const REPORT_PROMPT = 'pool-prompt'

export const MAX_REASON_CHARS = 500
export const MAX_LEASES = 64
/** Room for the most units and leases. */
export const MAX_REPORT_CHARS = 2 ** 16

const Word = z.string().max(128)
const Words = z.array(Word).max(64)
const Count = z.uint32()
const Flag = z.boolean().exactOptional()

/** What a provider has turned out to be able to run. */
const OfferSchema = z.object({
  units: z.array(
    z.object({
      unit: Word,
      model: Word,
      vramMib: Count,
      memoryGb: z.number().min(0),
      claimed: z.boolean(),
      cpus: z.number().min(0),
      memoryMib: Count,
      compute: Word.exactOptional()
    })
  ),
  versions: z.object({
    swarm: Word,
    ray: Word,
    python: Word,
    arch: Word,
    driver: Word.exactOptional(),
    cuda: Word.exactOptional(),
    libc: Word.exactOptional(),
    sandbox: Word.exactOptional(),
    lacks: Word.exactOptional(),
    dataFiles: Word.exactOptional(),
    pythons: Words.exactOptional(),
    features: Words.exactOptional(),
    indexes: Flag,
    mixedArch: Flag,
    hub: Flag,
    images: Flag,
    forgets: Flag,
    relayCommit: Flag
  }),
  isolation: z.object({
    sandbox: z.enum(LEVEL_NAMES),
    network: z.enum(['wireguard', 'streams']),
    hasOwnUser: z.boolean(),
    hidesFiles: z.boolean(),
    hasOwnNetwork: z.boolean(),
    limitsMemory: z.boolean()
  }),
  together: z.array(Word).exactOptional(),
  withoutNccl: z.array(Word).exactOptional(),
  maxSlots: z.int(),
  egress: z.enum(['', 'internet']),
  builds: z.boolean()
})
export type Offer = z.infer<typeof OfferSchema>

export const ReportSchema = z.object({
  pass: Word,
  slot: z.int().min(0).max(65_535),
  phase: z.enum(['starting', 'idle', 'busy', 'draining', 'drained']),
  reason: z.string().max(MAX_REASON_CHARS).exactOptional(),
  leases: z.array(z.object({ job: Word, attempt: Count, requester: Word })).max(MAX_LEASES),
  // A report counts even if a newer version offers something that this one cannot read.
  offer: OfferSchema.optional().catch(undefined)
})
export type Report = z.infer<typeof ReportSchema>

export const ReplySchema = z.object({
  /** Empty until the owner has admitted the pool. */
  pass: Word,
  drain: z.boolean(),
  /** Who has asked the pool lately. A new provider behind NAT cannot be dialed yet, so it dials them. */
  requesters: z.array(z.object({ peer: Word, addrs: z.array(z.string()) }))
})
export type Reply = z.infer<typeof ReplySchema>
