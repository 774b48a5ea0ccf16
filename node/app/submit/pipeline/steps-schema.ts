/** The zod schema of pipeline files. `npm run gen` writes `steps.schema.json` from it, for editors. */
import * as z from 'zod'
import { plainName } from '../../../jobs/fields/kinds.ts'
import { jobSchema, wholeNumber } from '../../../jobs/fields/schema.ts'
import { editorSchema } from '../job-schema.ts'

const STEPS_FORMAT = `a map of steps, at least one, by names of ${plainName.accepted}`
const job = jobSchema()
const MAP_INPUTS_FORMAT =
  'files, a pattern like texts/*.txt, numbers like 1..100, or words; also files of an earlier step: job:split/*.txt'
const step = job.omit({ name: true, output: true }).extend({
  map: z
    .union([z.string().min(1), z.array(z.string().min(1)).min(1)], { error: MAP_INPUTS_FORMAT })
    .describe(`run the program once for each of these: ${MAP_INPUTS_FORMAT}`)
    .optional(),
  chunk: wholeNumber('a whole number of lines', 1, 1_000_000_000)
    .describe('with map: split each file into pieces of this many lines (default: one piece per file)')
    .optional(),
  header: z
    .boolean({ error: 'true or false' })
    .describe('with chunk: repeat the first line of a file in each piece (default: false)')
    .optional()
})

export const StepsFileSchema = job.omit({ after: true }).extend({
  steps: z
    .record(z.string().regex(plainName.written.type === 'written' ? (plainName.written.pattern ?? /^/) : /^/), step, {
      error: STEPS_FORMAT
    })
    .refine((steps) => Object.keys(steps).length > 0, { error: STEPS_FORMAT })
    .describe(
      'The steps of the pipeline, by name. Each takes the fields of a job file. The other fields of this file apply to every step.'
    )
})

export function stepsJsonSchema(): unknown {
  return editorSchema(StepsFileSchema, 'Steps of swarm run')
}
