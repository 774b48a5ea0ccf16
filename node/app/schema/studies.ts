/** Schemas of the request that starts a study. */
import * as z from 'zod'
import {
  type Distribution,
  parameterWithoutPoints,
  type RangeDistribution,
  rangeProblem
} from '../../../protocol/tune/space.ts'
import { SEARCHERS } from '../../../protocol/tune/searcher.ts'
import type { StudyPlan } from '../../../protocol/tune/study.ts'
import { tryParseJson } from '../../core/text/json.ts'
import { AbsolutePath } from './common.ts'
import { FolderSchema, PackedFolder, ProgramJobSchema, ProgramName, SubmitSchema } from './jobs.ts'
import { Count } from '../../core/schema.ts'
import { AshaSchema, Steps, Value } from '../../workloads/studies/schema.ts'

/**
 * `written` holds each choice's JSON text, if the study file spells a number differently than JavaScript, such as
 * `1.0`.
 */
const DistributionSchema: z.ZodType<Distribution> = z.union([
  z
    .object({
      type: z.enum(['float', 'log', 'int']),
      min: z.number(),
      max: z.number(),
      points: Steps.optional()
    })
    .superRefine((range, context) => {
      const problem = rangeProblem(range as RangeDistribution)
      if (problem !== undefined) context.addIssue({ code: 'custom', path: [problem.bound], message: problem.accepted })
    }) as unknown as z.ZodType<Distribution>,
  z.object({
    type: z.literal('choice'),
    values: z.array(Value).min(1),
    written: z.array(z.string().refine((text) => Value.safeParse(tryParseJson(text)).success)).optional()
  }) as unknown as z.ZodType<Distribution>
])

/** A trial fails if it loses its provider more than `maxLosses` times. */
const PlanSchema = z
  .object({
    space: z.record(z.string(), DistributionSchema),
    searcher: z.object({ name: z.enum(SEARCHERS), seed: Count }),
    metric: z.string(),
    mode: z.enum(['min', 'max']),
    trials: Steps,
    asha: AshaSchema.optional(),
    parallel: Count,
    maxLosses: Count,
    maxFailures: Steps
  })
  .superRefine(({ space, searcher }, context) => {
    const name = searcher.name === 'grid' ? parameterWithoutPoints(space) : undefined
    if (name !== undefined)
      context.addIssue({ code: 'custom', path: ['space', name, 'points'], message: 'set for a grid search' })
  }) as unknown as z.ZodType<StudyPlan>

/** `without` lists paths to exclude from the upload. */
export const StudySubmitSchema = z.strictObject({
  name: ProgramName,
  plan: PlanSchema,
  job: ProgramJobSchema,
  dir: PackedFolder,
  without: FolderSchema.shape.without,
  file: z.string().optional().describe('the study file, relative to `dir`; editing it alone starts no study anew'),
  env: SubmitSchema.shape.env,
  output: AbsolutePath,
  reportTimeoutMs: z.number().int().positive()
})
