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
export const JoinSchema = z.object({ invitation: z.string().max(16_384), name: ProgramName.optional() })
export const ListenSchema = z.object({ host: z.string().min(1).max(255), port: z.number().int().min(0).max(65_535) })
export const KeyParam = z.object({ name: ProgramName })

export const NetworkSchema = z.object({ network: ListenSchema.optional() })
