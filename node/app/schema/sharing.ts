/** Schemas of keys and invitations for services. */
import * as z from 'zod'
import { ProgramName } from './jobs.ts'
import { Count } from '../../core/schema.ts'

const Limits = z.object({
  name: ProgramName,
  requestsPerMinute: z.number().int().min(1).max(1e9).optional(),
  tokensPerDay: z.number().int().min(1).max(1e15).optional(),
  maxRequests: z.number().int().min(1).max(100_000).optional(),
  expiresAt: Count.optional()
})
/** `services` lists the services that the key may access. Empty means all. */
export const KeyAddSchema = Limits.extend({ services: z.array(ProgramName).max(1000).default([]) })
export const InviteSchema = Limits.extend({ service: ProgramName })
const Place = z.string().min(1).max(255).optional()
export const JoinSchema = z.object({
  invitation: z.string().max(16_384).describe('several, separated by commas, are tried in order'),
  name: ProgramName.optional(),
  on: Place.describe('for your own service: where it runs, as in `--on`'),
  isStandby: z.boolean().optional().describe('with `on`: use it only while the other places are down')
})
export const LeaveQuery = z.object({ on: Place.describe('only this place of your own service') })
export const ListenSchema = z.object({ host: z.string().min(1).max(255), port: z.number().int().min(0).max(65_535) })
export const KeyParam = z.object({ name: ProgramName })

export const NetworkSchema = z.object({ network: ListenSchema.optional() })
