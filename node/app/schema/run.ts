/** Schemas of requests to run a job, map, study or service. They use the same fields as job files. */
import * as z from 'zod'
import { fileSchema, fileShape, jobSchema, ReplicasSchema } from '../../jobs/fields/schema.ts'
import { StudyFileSchema } from '../../jobs/fields/study-file.ts'
import { SERVICE_FIELDS } from '../../jobs/fields/table.ts'
import { AbsolutePath } from './common.ts'
import { FolderSchema, PythonVersion } from './jobs.ts'
import { AgainQuoteSchema } from './models.ts'
import { MapSubmitSchema } from './maps.ts'
import { SubmittedSchema } from '../../jobs/submitted-schema.ts'
import { MAX_COST } from '../../jobs/fields/kinds.ts'

/**
 * Paths in `job` are relative to `folder`, which is also the default working directory. `alsoFrom` lists extra
 * directories whose files are uploaded as if they were in it. `imports` lists the modules that the program needs, if
 * they cannot be detected from its files. `callerPython` is preferred unless the job or its project requires another
 * version.
 */
export const RunJobSchema = z.strictObject({
  folder: AbsolutePath,
  job: jobSchema(),
  alsoFrom: FolderSchema.shape.alsoFrom,
  imports: z.array(z.string().regex(/^\w+$/, 'must be the name of a module')).max(10_000).optional(),
  callerPython: PythonVersion.optional()
})
/** `inputs` are the arguments of `swarm map` before `--`. `chunk` and `header` match its flags. */
export const RunMapSchema = RunJobSchema.extend({
  inputs: MapSubmitSchema.shape.inputs,
  chunk: MapSubmitSchema.shape.chunk,
  header: MapSubmitSchema.shape.header,
  check: MapSubmitSchema.shape.check,
  maxCost: fileSchema(MAX_COST).optional().describe('maximum total cost, in credits or like `5USD`'),
  maxCostMicro: MapSubmitSchema.shape.maxCostMicro
})
/** The fields of a study file. */
export const RunStudySchema = StudyFileSchema.safeExtend({ folder: AbsolutePath })
/** The fields of a service file, plus `model`. For a hub model, the node picks the inference engine. */
export const RunServiceSchema = z.strictObject({
  folder: AbsolutePath,
  name: z.string().max(32).optional().describe("name of the service (default: the model's or the program's)"),
  model: z.string().max(1024).optional().describe('a Hugging Face model name, such as hf:Qwen/Qwen3-0.6B'),
  job: jobSchema('service').optional().describe('the program and requirements of a replica, as in a job file'),
  replicas: ReplicasSchema,
  ...fileShape(SERVICE_FIELDS)
})
/** Included in a response if the node built the submission itself, from job file fields. */
export const WARNINGS = {
  warnings: z.array(z.string()).optional().describe('where the command behaves differently than on this machine')
}
/** The response for a submitted job. `output` is the directory for the results. */
export const RunningSchema = SubmittedSchema.extend({ output: z.string(), ...WARNINGS })
/** The response for a re-run of an earlier job. */
export const RepeatedSchema = RunningSchema.extend({
  differences: AgainQuoteSchema.shape.differences
})
