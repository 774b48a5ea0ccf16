/**
 * The response that lists services. Kept separate from the request schemas, so that routes do not load response
 * schemas.
 */
import * as z from 'zod'
import { BatchSchema, JoinedSchema, ServiceSchema } from '../../workloads/serving/schema.ts'
import { ListenSchema } from './sharing.ts'
import { DamagedField } from '../../workloads/base/schema.ts'

/** `joined` lists the services of other nodes that this one may use. */
export const ServicesSchema = z.object({
  address: z.string(),
  key: z.string(),
  services: z.array(ServiceSchema),
  joined: z.array(JoinedSchema),
  damaged: DamagedField,
  batches: z.array(BatchSchema).optional(),
  network: ListenSchema.optional()
})
