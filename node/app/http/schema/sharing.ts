/** Schemas of keys and invitations for services. */
import * as z from 'zod'
import type { KeyView } from '../../../workloads/serving/keys.ts'
import { ProgramName } from './jobs.ts'
import { all, Count } from '../../../core/schema.ts'

const Limits = z.object({
  name: ProgramName,
  requestsPerMinute: z.number().int().min(1).max(1e9).optional(),
  tokensPerDay: z.number().int().min(1).max(1e15).optional(),
  maxRequests: z.number().int().min(1).max(100_000).optional(),
  expiresAt: Count.optional()
})
/** `services`: which ones the key is for. Empty: all. */
export const KeyAddSchema = Limits.extend({ services: z.array(ProgramName).max(1000).default([]) })
export const InviteSchema = Limits.extend({ service: ProgramName })
export const JoinSchema = z.object({ invitation: z.string().max(16_384), name: ProgramName.optional() })
export const ListenSchema = z.object({ host: z.string().min(1).max(255), port: z.number().int().min(0).max(65_535) })
export const KeyParam = z.object({ name: ProgramName })

const Tokens = z.object({ prompt: Count, completion: Count })
export const KeySchema: z.ZodType<KeyView> = z.object({
  name: z.string(),
  kind: z.enum(['key', 'invitation']),
  services: z.array(z.string()),
  ...all(Count.optional(), 'requestsPerMinute', 'tokensPerDay', 'maxRequests', 'expiresAt', 'usedAt'),
  createdAt: Count,
  requests: Count,
  tokens: Tokens,
  node: z.string().optional()
})
export const NetworkSchema = z.object({ network: ListenSchema.optional() })
