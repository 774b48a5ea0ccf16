/** Zod schemas that several routes share. What the fields mean stands in `protocol/messages/messages.ts`. */
import { isAbsolute } from 'node:path'
import * as z from 'zod'
import { Egress, type Requirements } from '../../../protocol/messages/messages.ts'
import { apiShape } from '../../jobs/fields/schema.ts'
import { CREDITS } from '../../../protocol/payment/money.ts'
import { CurrencySchema } from '../../jobs/limit/schema.ts'

/** A job's id in the path of a request. */
export const JobParam = z.object({ job: z.string().regex(/^j-[0-9a-f]{16}$/, 'must be j- and 16 hex digits') })

/** A path on this machine, on which the command line and the node both run. */
export const AbsolutePath = z.string().refine(isAbsolute, 'must be an absolute path')

const Gpus = z.object({
  models: z.array(z.string().max(64)).max(16),
  minMemoryGb: z.number().nonnegative(),
  maxMemoryGb: z.number().nonnegative(),
  count: z.number().int().positive().max(64),
  ...apiShape('gpus')
})

const { perNode, egress, minNodes, ...required } = apiShape('needs')

/** What a job needs. The node adds the size of the archive itself. Requests of 0.1.0 may lack what has a default here. */
export const Needs = z
  .object({
    ...required,
    gpus: Gpus.optional(),
    packed: z.boolean().optional().describe('whether a job without GPUs may share a machine with other jobs'),
    limitUnit: z
      .union([z.literal(CREDITS), CurrencySchema])
      .optional()
      .describe('the unit of the price limit, and of the budget of its service or map (default: `credits`)'),
    perNode: perNode.default(false),
    egress: egress.default(Egress.none),
    minNodes: minNodes.default(0)
  })
  // The node wants to be told that a job needs no GPUs.
  .transform((needs) => ({ ...needs, gpus: needs.gpus }))

export type NeedsInput = Omit<Requirements, 'archiveBytes' | 'requirements' | 'packageSketch' | 'dataBytes' | 'image'>

/** A wait is answered after this time even if nothing has changed, so that no connection stays silent for a minute. */
export const MAX_WAIT_MS = 20_000

/** `since` is the version that the caller has. The response comes when there is a newer one, or after `MAX_WAIT_MS`. */
export const SinceQuery = z.object({
  since: z
    .string()
    .regex(/^\d{1,15}$/, 'must be a whole number')
    .transform(Number)
})
