/** The JSON Schema of study files, for editors. */
import { StudyFileSchema } from '../../../jobs/fields/study-file.ts'
import { editorSchema } from '../job-schema.ts'

export function studyJsonSchema(): unknown {
  return editorSchema(StudyFileSchema, 'Study file of swarm tune')
}
