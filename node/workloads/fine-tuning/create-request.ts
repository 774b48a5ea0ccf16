/** The schema of OpenAI's request to create a fine-tuning job. */
import * as z from 'zod'
import { omitUndefined } from '../../core/given.ts'

const AUTO = 'auto' as const
const Auto = z.literal(AUTO)
const HyperparametersSchema = z
  .object({
    n_epochs: z.union([Auto, z.number().int().min(1).max(1000)]).optional(),
    batch_size: z.union([Auto, z.number().int().min(1).max(4096)]).optional(),
    learning_rate_multiplier: z.union([Auto, z.number().positive().max(1000)]).optional()
  })
  .default({})

export const CreateSchema = z
  .object({
    model: z.string().min(1),
    training_file: z.string().min(1),
    validation_file: z.string().nullish(),
    hyperparameters: HyperparametersSchema.nullish(),
    method: z
      .object({
        type: z.literal('supervised', {
          error: 'must be supervised: preference and reinforcement fine-tuning are not supported'
        }),
        supervised: z.object({ hyperparameters: HyperparametersSchema.nullish() }).nullish()
      })
      .nullish(),
    suffix: z
      .string()
      .regex(/^[A-Za-z0-9._-]{0,64}$/, 'must be up to 64 letters, digits, dots, dashes or underscores')
      .nullish(),
    seed: z.number().int().min(0).max(2_147_483_647).nullish(),
    // Not in OpenAI's API: as `swarm finetune --chat`.
    chat: z.boolean().nullish(),
    integrations: z.array(z.unknown()).max(0, 'must be empty: integrations are not supported').nullish(),
    metadata: z.record(z.string().max(64), z.string().max(512)).nullish()
  })
  .transform(({ validation_file, suffix, metadata, hyperparameters, method, ...otherFields }) => ({
    ...otherFields,
    validation_file: validation_file ?? null,
    suffix: suffix ?? '',
    metadata: metadata ?? null,
    hyperparameters: {
      n_epochs: AUTO,
      batch_size: AUTO,
      learning_rate_multiplier: AUTO,
      ...omitUndefined(method?.supervised?.hyperparameters ?? hyperparameters ?? {})
    }
  }))
export type CreateRequest = z.infer<typeof CreateSchema>
