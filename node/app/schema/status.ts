/** Schemas of requests that control a node, its dashboard and its provider. */
import * as z from 'zod'
import { MAX_LIST_BYTES } from '../../../protocol/network/file-exclusions.ts'
import { IMAGES, parseImages } from '../../core/offering/images.ts'
import { parsePowerLimits, POWER_LIMITS } from '../../core/offering/power-limit.ts'
import { HOURS, parseHours, spellOutDays } from '../../core/offering/hours.ts'
import { ALLOWED, allowedEntry, isPersonName } from '../../core/offering/allowed.ts'
import { DATA_HOSTS, parseDataHosts } from '../../core/offering/data-hosts.ts'
import { DEPUTY_PORTS, isDeputyPorts } from '../../core/offering/deputy-ports.ts'
import { all, Count } from '../../core/schema.ts'
import { parseAmount } from '../../core/text/money.ts'

/** The signed network file in base64, the format in which maintainers exchange it. */
export const PackedFileSchema = z.object({ file: z.base64().max(2 * MAX_LIST_BYTES) })

const AllowEntry = z
  .string()
  .refine((entry) => allowedEntry(entry) === entry || isPersonName(entry), `must be one of: ${ALLOWED}`)

/**
 * The settings that `swarm provider set` can change. Omitted fields are unchanged. With `save`, the change persists
 * across restarts.
 */
export const ProviderPatchSchema = z
  .object({
    ...all(z.boolean(), 'offering', 'attach', 'chargeFriends', 'save'),
    region: z.string().max(64),
    name: z.string().min(1).max(64),
    priceMicroPerGpuHour: Count,
    currency: z
      .string()
      .refine((code) => parseAmount(`1${code}`)?.currency === code, 'must be a code like USD or EUR, or TEST')
      .describe('of the price in the same request; a price without it is in credits'),
    allow: z.array(AllowEntry).max(1024),
    maxTermMs: z.number().int().positive(),
    endIdleMs: Count.refine((ms) => ms === 0 || ms >= 30_000, 'must be 0, or at least 30000').describe(
      'end jobs whose GPUs are idle this long while others wait; 0 turns it off'
    ),
    maxArchiveBytes: z.number().int().positive(),
    powerLimit: z.string().refine((text) => parsePowerLimits(text) !== undefined, `must be ${POWER_LIMITS}`),
    images: z
      .array(z.string())
      .max(100)
      .refine((entries) => parseImages(entries.join(',')) !== undefined, `must be ${IMAGES}`)
      .transform((entries) => parseImages(entries.join(','))!),
    dataHosts: z
      .array(z.string())
      .max(100)
      .refine((entries) => parseDataHosts(entries.join(',')) !== undefined, `must be ${DATA_HOSTS}`)
      .transform((entries) => parseDataHosts(entries.join(','))!),
    deputies: z.enum(['off', 'friends', 'members']).describe('whose deputies this machine runs'),
    deputyPorts: z
      .string()
      .max(100)
      .refine(isDeputyPorts, `must be ${DEPUTY_PORTS}`)
      .describe("the ports on which deputies' services may accept API keys, or `none`"),
    hours: z
      .string()
      .max(1000)
      .refine((text) => parseHours(text) !== undefined, `must be ${HOURS}`)
      .overwrite(spellOutDays)
  })
  .partial()
  .strict()
  .refine((patch) => patch.currency === undefined || patch.priceMicroPerGpuHour !== undefined, {
    path: ['currency'],
    error: 'needs priceMicroPerGpuHour too'
  })

/** The period of the report on jobs that this provider could have run at a lower price. */
export const MissedQuery = z.object({ days: z.coerce.number().int().min(1).max(3650).default(30) })

/** The time range of the report on hosted jobs, as Unix timestamps in ms. */
export const HostedQuery = z.object({
  fromAt: z.coerce.number().int().nonnegative().default(0),
  toAt: z.coerce.number().int().nonnegative().max(Number.MAX_SAFE_INTEGER).default(Number.MAX_SAFE_INTEGER)
})

/** Identifies another user's job that runs on this machine. */
export const EndJobSchema = z.object({ job: z.string().min(1).max(64) })

/** Without `forMs`, the provider stays paused until it is resumed. With `now`, hosted jobs are stopped too. */
export const PauseSchema = z.object({
  forMs: z
    .number()
    .int()
    .min(1000)
    .max(365 * 86_400_000)
    .optional(),
  now: z.boolean().default(false)
})

/**
 * Jobs still running after `deadlineMs` are stopped. With `stop`, the node shuts down once no job is left. With
 * `restart` as well, it then starts again.
 */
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
 * With `force`, hosted jobs are stopped first. Without it, they block the shutdown. With `restart`, the node starts
 * again, using the version installed at that time.
 */
export const ShutdownSchema = z.object({ force: z.boolean(), restart: z.boolean().default(false) })

export const NodeDashboardSchema = z.object({ url: z.string() })
/** The local address on which the dashboard listens. */
export const DashboardListenSchema = z.object({
  host: z.string().regex(/^[\w.:-]{1,253}$/, 'must be an address of this machine')
})
/** `fingerprint`: SHA-256 of the certificate. */
export const NetworkDashboardSchema = z.object({ url: z.string(), fingerprint: z.string() })
