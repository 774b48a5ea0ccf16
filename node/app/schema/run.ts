/** Schemas of what people run, with the fields that job files have. */
import * as z from 'zod'
import { fileSchema, fileShape, jobSchema, ReplicasSchema } from '../../jobs/fields/schema.ts'
import { StudyFileSchema } from '../../jobs/fields/study-file.ts'
import { SERVICE_FIELDS } from '../../jobs/fields/table.ts'
import { AbsolutePath } from './common.ts'
import { FolderSchema, PythonVersion } from './jobs.ts'
import { MapSubmitSchema } from './maps.ts'
import { SubmittedSchema } from '../../jobs/submitted-schema.ts'
import { MAX_COST } from '../../jobs/fields/kinds.ts'

/**
 * Paths in `job` are relative to `folder`, which is also the default working directory. `alsoFrom` are folders whose files travel
 * too, as if they lay in that one, and `imports` the modules that the program needs, if its files do not tell.
 * `callerPython` is preferred unless the job or its project asks for another version.
 */
export const RunJobSchema = z.strictObject({
  folder: AbsolutePath,
  job: jobSchema(),
  alsoFrom: FolderSchema.shape.alsoFrom,
  imports: z.array(z.string().regex(/^\w+$/, 'must be the name of a module')).max(10_000).optional(),
  callerPython: PythonVersion.optional()
})
/** `inputs` are what stands before the two dashes of `swarm map`, and `chunk` and `header` are its flags. */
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
/** The fields of a service file, and `model`: for a model of a hub, the node finds an engine itself. */
export const RunServiceSchema = z.strictObject({
  folder: AbsolutePath,
  name: z.string().max(32).optional().describe("name of the service (default: the model's or the program's)"),
  model: z.string().max(1024).optional().describe('a Hugging Face model name, such as hf:Qwen/Qwen3-0.6B'),
  job: jobSchema('service').optional().describe('the program and requirements of a replica, as in a job file'),
  replicas: ReplicasSchema,
  ...fileShape(SERVICE_FIELDS)
})
/** Answers have it if the node has described the job itself. */
export const WARNINGS = {
  warnings: z.array(z.string()).optional().describe('where the command behaves differently than on this machine')
}
/** `output` is the folder for the results. */
export const RunningSchema = SubmittedSchema.extend({ output: z.string(), ...WARNINGS })
export const RepeatedSchema = RunningSchema.extend({
  differences: z.array(z.string()).describe('what differs from the earlier job, or could not be compared')
})
