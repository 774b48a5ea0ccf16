/** The schema of OpenAI's request to create a batch. */
import * as z from 'zod'
import { BATCH_FILE_TTL_S } from '../client-files/client-files.ts'

/** The endpoints with JSON responses. Which of them a service supports depends on its engine. */
const ENDPOINTS = [
  '/v1/chat/completions',
  '/v1/completions',
  '/v1/embeddings',
  '/v1/responses',
  '/v1/moderations',
  '/v1/rerank',
  '/v1/score',
  '/v1/images/generations'
] as const
const HOUR_S = 3600
/** OpenAI allows only `24h`, but a small machine may need a week. */
const MAX_HOURS = 168

export const CreateSchema = z
  .object({
    input_file_id: z.string().min(1),
    endpoint: z.enum(ENDPOINTS, { error: `must be one of ${ENDPOINTS.join(', ')}` }),
    completion_window: z
      .string()
      .regex(/^[1-9]\d{0,2}h$/, 'must be a number of hours, such as 24h')
      .refine((window) => Number.parseInt(window, 10) <= MAX_HOURS, `must be at most ${MAX_HOURS}h`),
    metadata: z
      .record(z.string().max(64), z.string().max(512))
      .refine((fields) => Object.keys(fields).length <= 16, 'must have at most 16 fields')
      .nullish(),
    output_expires_after: z
      .object({ anchor: z.literal('created_at'), seconds: z.number().int().min(HOUR_S).max(BATCH_FILE_TTL_S) })
      .nullish()
  })
  .transform(({ metadata, output_expires_after: expiresAfter, ...otherFields }) => ({
    ...otherFields,
    windowS: Number.parseInt(otherFields.completion_window, 10) * HOUR_S,
    metadata: metadata ?? null,
    // How long the result files are kept.
    keptS: expiresAfter?.seconds ?? BATCH_FILE_TTL_S
  }))
export type CreateRequest = z.infer<typeof CreateSchema>
