/** Schemas of requests that control a node, its dashboard and its provider. */
import * as z from 'zod'
import { MAX_LIST_BYTES } from '../../../protocol/network/file-exclusions.ts'
import { IMAGES, parseImages } from '../../core/offering/images.ts'
import { parsePowerLimits, POWER_LIMITS } from '../../core/offering/power-limit.ts'
import { ALLOWED, allowedEntry } from '../../core/offering/allowed.ts'
import { HOURS, parseHours } from '../../core/offering/hours.ts'
import { DATA_HOSTS, parseDataHosts } from '../../core/offering/data-hosts.ts'
import { all, Count } from '../../core/schema.ts'
import { parseAmount } from '../../core/text/money.ts'

/** The signed file in base64, as maintainers send it to each other. */
export const PackedFileSchema = z.object({ file: z.base64().max(2 * MAX_LIST_BYTES) })

const Allowed = z.string().refine((entry) => allowedEntry(entry) === entry, `must be one of: ${ALLOWED}`)

/** What `swarm provider set` can change. Fields that are left out stay as they are. With `save`, the change also holds for later starts. */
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
  .refine((patch) => patch.currency === undefined || patch.priceMicroPerGpuHour !== undefined, {
    path: ['currency'],
    error: 'needs priceMicroPerGpuHour too'
  })

export const MissedQuery = z.object({ days: z.coerce.number().int().min(1).max(3650).default(30) })

/** Times of the wall clock, in ms. */
export const HostedQuery = z.object({
  fromAt: z.coerce.number().int().nonnegative().default(0),
  toAt: z.coerce.number().int().nonnegative().max(Number.MAX_SAFE_INTEGER).default(Number.MAX_SAFE_INTEGER)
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
