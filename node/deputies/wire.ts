/**
 * What a user's node and the host of her deputy say to each other: one line of JSON in each direction. After the
 * response to `session`, the connection carries the protocol of `--on`.
 */
import * as z from 'zod'
import { Count } from '../core/schema.ts'
import { MandateSchema } from '../jobs/projects/mandate.ts'
import { DeputyReportSchema } from './report.ts'

/** Selects this protocol in a `service` request between nodes. */
export const SERVICE_KEY = 'deputy'
/** Enough for a mandate with thousands of friends, and for a report. */
export const MAX_LINE_CHARS = 4 << 20
/** How long a deputy keeps results that its user has not collected. */
export const KEEP_DAYS = 14

export const RequestSchema = z.discriminatedUnion('type', [
  /** Asks whether the host would run a deputy for this user. */
  z.object({ type: z.literal('offer') }),
  /** Creates the deputy unless it exists. No other request creates one, so that a lost deputy is noticed. */
  z.object({ type: z.literal('use'), mandate: MandateSchema }),
  /** Renews the mandate and fetches the report. An idle deputy is not started. */
  z.object({ type: z.literal('sync'), mandate: MandateSchema }),
  /** Like `sync`, but starts the deputy. The host responds once the deputy has the mandate. */
  z.object({ type: z.literal('session'), mandate: MandateSchema }),
  /** Starts the deputy, and has it delete all logins. */
  z.object({ type: z.literal('logout') }),
  /** Cancels the deputy's work, and deletes it. */
  z.object({ type: z.literal('remove') })
])
export type HostRequest = z.infer<typeof RequestSchema>

export const TermsSchema = z.object({
  memoryMib: Count.describe('the memory that a deputy may use'),
  quotaBytes: Count.describe('the disk space for its uploads, results and backups'),
  dataHosts: z.array(z.string()).optional().describe("the host's setting `dataHosts`, as it applies to this user")
})
export type Terms = z.infer<typeof TermsSchema>

export const RefusalSchema = z.object({
  code: z
    .string()
    .max(32)
    .describe('`off`, `not-allowed`, `no-sandbox`, `full`, `failed`, or `unknown` if the host has no such deputy'),
  message: z.string().max(1000).describe('a clause that follows the name of the host, such as `runs no deputies`')
})
export type Refusal = z.infer<typeof RefusalSchema>

export const ResponseSchema = z.object({
  refusal: RefusalSchema.optional(),
  terms: TermsSchema.optional(),
  isRunning: z.boolean().optional(),
  usedBytes: Count.optional(),
  /** Absent until the deputy has run. An idle deputy's last report is still current. */
  report: DeputyReportSchema.optional()
})
export type HostResponse = z.infer<typeof ResponseSchema>
