/**
 * The zod schema of study files, used by `swarm tune` and the API. `npm run gen` generates `study.schema.json` from it,
 * for editors. Each field's error message describes the accepted values.
 */
import * as z from 'zod'
import { SEARCHERS } from '../../../protocol/tune/searcher.ts'
import {
  DISTRIBUTION_TYPES,
  parameterWithoutPoints,
  type RangeDistribution,
  rangeProblem,
  type Space
} from '../../../protocol/tune/space.ts'
import { plainName, time } from './kinds.ts'
import { fileSchema, jobSchema, wholeNumber } from './schema.ts'

const EXPECTED_TYPE = DISTRIBUTION_TYPES.join(', ').replace(/, (\w+)$/, ' or $1')
const EXPECTED_SEARCHER = SEARCHERS.join(', ').replace(/, (\w+)$/, ' or $1')
const EXPECTED_BOUND = 'a number'
const EXPECTED_VALUES = 'a list of at least one value: different texts, numbers, true or false'
const EXPECTED_SPACE = 'a map of parameters, at least one, like lr: {type: log, min: 1e-4, max: 1}'
const EXPECTED_PARAMETER =
  'a map with a type, like {type: log, min: 1e-4, max: 1} or {type: choice, values: [adam, sgd]}'
const EXPECTED_STEPS = 'a whole number of 1 or more'
const EXPECTED_SCHEDULER = 'none, or a map like {name: asha, grace: 1, max: 27, eta: 3}'
const EXPECTED_METRIC = "a metric's name as the program reports it, without spaces"
const EXPECTED_ASHA_MAX = 'a step above grace, at which a trial is complete'

const bound = z.number({ error: EXPECTED_BOUND })
const positiveInteger = wholeNumber(EXPECTED_STEPS, 1)
const integerRange = (min: number, max: number) => wholeNumber(`a whole number from ${min} to ${max}`, min, max)
const points = integerRange(2, 1000)
  .optional()
  .describe('For grid search: the number of values to try for this parameter, including min and max.')

const ranges = (['float', 'log', 'int'] as const).map((type) =>
  z.strictObject({ type: z.literal(type), min: bound, max: bound, points })
)
const choice = z.strictObject({
  type: z.literal('choice'),
  values: z
    .array(z.union([z.string(), z.number(), z.boolean()], { error: EXPECTED_VALUES }), { error: EXPECTED_VALUES })
    .min(1, { error: EXPECTED_VALUES })
    .refine((values) => new Set(values).size === values.length, { error: EXPECTED_VALUES })
})
const [float, log, int] = ranges as [(typeof ranges)[0], (typeof ranges)[0], (typeof ranges)[0]]

const distribution = z
  .discriminatedUnion('type', [float, log, int, choice], {
    error: ({ code }) => (code === 'invalid_union' ? EXPECTED_TYPE : EXPECTED_PARAMETER)
  })
  .superRefine((value, context) => {
    if (value.type === 'choice') return
    const reject = (path: string, accepted: string): void =>
      context.addIssue({ code: 'custom', path: [path], message: accepted })
    const problem = rangeProblem(value as RangeDistribution)
    if (problem !== undefined) return reject(problem.bound, problem.accepted)
    if (value.max === value.min) return reject('max', `a number above min (${value.min})`)
  })

const parameter = z.string().regex(/^[A-Za-z_][A-Za-z0-9_.-]{0,63}$/, { error: EXPECTED_SPACE })
const space = z
  .record(parameter, distribution, { error: EXPECTED_SPACE })
  .refine((value) => Object.keys(value).length > 0, { error: EXPECTED_SPACE })

const searcherName = z.enum(SEARCHERS, { error: EXPECTED_SEARCHER })
const searcher = z.union(
  [
    searcherName,
    z.strictObject({
      name: searcherName,
      seed: integerRange(0, 2 ** 32 - 1).default(0)
    })
  ],
  { error: `${EXPECTED_SEARCHER}, or a map like {name: tpe, seed: 7}` }
)

const asha = z
  .strictObject(
    {
      name: z.literal('asha', { error: 'asha' }),
      grace: positiveInteger
        .default(1)
        .describe('No trial is stopped before this step, which is the first rung. Default: 1.'),
      max: positiveInteger.describe('The step at which a trial is complete and its program exits.'),
      eta: integerRange(2, 10)
        .default(3)
        .describe(
          'At each rung the best 1/eta of the trials continue, and the next rung is at eta times as many steps. Default: 3.'
        )
    },
    { error: EXPECTED_SCHEDULER }
  )
  .refine(({ grace, max }) => max > grace, { error: EXPECTED_ASHA_MAX, path: ['max'] })

/** The fields of `study.yaml`. */
export const StudyFileSchema = z
  .strictObject(
    {
      name: fileSchema(plainName).describe('The name of the study. Running a file with the same name resumes it.'),
      job: jobSchema('study').describe(
        'The program and resources of a trial, as in a job file. Each trial is a job on one provider.'
      ),
      space: space.describe('The search space: hyperparameters by name.'),
      searcher: searcher.default('tpe').describe('The search algorithm. Default: tpe.'),
      metric: z
        .string({ error: EXPECTED_METRIC })
        .regex(/^[!-~]{1,64}$/, { error: EXPECTED_METRIC })
        .describe('The name of the metric to optimize, as the program passes it to swarm.report.'),
      mode: z
        .enum(['min', 'max'], { error: 'min or max' })
        .default('min')
        .describe('Whether to minimize or maximize the metric. Default: min.'),
      trials: integerRange(1, 10_000).describe('The total number of trials.'),
      scheduler: z
        .union([z.literal('none'), asha], { error: EXPECTED_SCHEDULER })
        .default('none')
        .describe('Early stopping of underperforming trials. Default: none, every trial runs to completion.'),
      parallel: positiveInteger
        .optional()
        .describe('The maximum number of concurrent trials. Default: as many as the providers can run.'),
      output: z
        .string({ error: 'a path' })
        .min(1)
        .optional()
        .describe('The directory for the trial table, plot and results. Default: swarm-results/NAME-TIME.'),
      reportTimeout: fileSchema(time('1s', '7d'))
        .default('10m')
        .describe('A trial fails if it reports nothing for this long (at most 7d). Default: 10m.'),
      maxFailures: positiveInteger
        .default(3)
        .describe('The study stops after this many consecutive failed trials. Default: 3.'),
      maxLosses: positiveInteger
        .default(5)
        .describe('A trial fails if it loses its provider more than this many times. Default: 5.')
    },
    { error: 'a map of fields' }
  )
  .superRefine(({ space, searcher }, context) => {
    const name = typeof searcher === 'string' ? searcher : searcher.name
    const unboundedParameter = name === 'grid' ? parameterWithoutPoints(space as Space) : undefined
    if (unboundedParameter === undefined) return
    context.addIssue({
      code: 'custom',
      path: ['space', unboundedParameter],
      message: 'points: how many values the grid has of it, like {type: log, min: 1e-4, max: 1, points: 5}'
    })
  })

/** The content of a study file. */
export type StudyFileContent = z.infer<typeof StudyFileSchema>
