/** Zod schemas that several routes share. The fields are documented in `protocol/messages/messages.ts`. */
import { isAbsolute } from 'node:path'
import * as z from 'zod'
import { Egress, type Requirements } from '../../../protocol/messages/messages.ts'
import { apiShape } from '../../jobs/fields/schema.ts'
import { CREDITS } from '../../../protocol/payment/money.ts'
import { CurrencySchema } from '../../jobs/limit/schema.ts'

/** A job's id in the path of a request. */
export const JobParam = z.object({ job: z.string().regex(/^j-[0-9a-f]{16}$/, 'must be j- and 16 hex digits') })

/** A local path. The CLI and the node run on the same machine. */
export const AbsolutePath = z.string().refine(isAbsolute, 'must be an absolute path')

const Gpus = z.strictObject({
  models: z.array(z.string().max(64)).max(16),
  minMemoryGb: z.number().nonnegative(),
  maxMemoryGb: z.number().nonnegative(),
  count: z.number().int().positive().max(64),
  ...apiShape('gpus')
})

const { perNode, egress, minNodes, ...required } = apiShape('needs')

/** A job's resource requirements. The node adds the archive size itself. */
export const Needs = z
  .strictObject({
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
  // The node's type requires the `gpus` key, even if it is undefined.
  .transform((needs) => ({ ...needs, gpus: needs.gpus }))

export type NeedsInput = Omit<Requirements, 'archiveBytes' | 'requirements' | 'packageSketch' | 'dataBytes' | 'image'>

/** A long poll returns after this time even if nothing has changed, so that no connection is idle for a minute. */
export const MAX_WAIT_MS = 20_000

/** `since` is the version that the caller has. The response comes when there is a newer one, or after `MAX_WAIT_MS`. */
export const SinceQuery = z.object({
  since: z
    .string()
    .regex(/^\d{1,15}$/, 'must be a whole number')
    .transform(Number)
})
