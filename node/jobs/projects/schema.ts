/** API schemas of project keys. */
import * as z from 'zod'
import { Count } from '../../core/schema.ts'
import { MachineSchema } from '../people/schema.ts'

export const ProjectSchema = z.object({
  id: z.string(),
  name: z.string(),
  unitMs: Count.describe('GPU time that its jobs may use on each machine'),
  endsAt: Count,
  createdAt: Count,
  machines: z.array(MachineSchema),
  untold: z
    .array(z.string())
    .optional()
    .describe('set once the key is revoked: machines that have not been notified yet')
})

export const ProjectRemovedSchema = z.object({
  project: ProjectSchema,
  untold: z.array(z.string()).describe('machines that have not been notified yet')
})
