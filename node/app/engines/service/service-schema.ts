/**
 * The zod schema of service files. `submission.ts` validates files against it, and `npm run gen` generates
 * `service.schema.json` from it for editors.
 */
import * as z from 'zod'
import { plainName } from '../../../jobs/fields/kinds.ts'
import { fileSchema, fileShape, jobSchema, ReplicasSchema } from '../../../jobs/fields/schema.ts'
import { SERVICE_FIELDS } from '../../../jobs/fields/table.ts'
import { editorSchema } from '../../submit/job-schema.ts'
import { FineTuningSchema } from './tuning.ts'

/** The fields of `service.yaml`. */
export const ServiceFileSchema = z.strictObject(
  {
    name: fileSchema(plainName).describe(
      'The name of the service, which is also accepted as its model name. Applying a file with the same name updates the service.'
    ),
    job: jobSchema('service').describe('The program and resources of a replica, as in a job file.'),
    replicas: ReplicasSchema,
    ...fileShape(SERVICE_FIELDS),
    fineTuning: FineTuningSchema.optional().describe(
      'How adapters are trained and loaded into the inference engine. Default: fine-tuning is disabled.'
    )
  },
  { error: 'a map of fields' }
)

/** The JSON Schema for editors. */
export function serviceJsonSchema(): unknown {
  return editorSchema(ServiceFileSchema, 'Service file of swarm serve')
}
