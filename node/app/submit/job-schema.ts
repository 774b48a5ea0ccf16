/**
 * The zod schema of job files, built from the table of job fields. `job-file.ts` validates files with it, and `npm run
 * gen` generates `job.schema.json` from it, for editors.
 */
import * as z from 'zod'
import { jobSchema } from '../../jobs/fields/schema.ts'

export const JobFileSchema = jobSchema()

/** The JSON Schema for editors, which find it by `# yaml-language-server: $schema=…` in the first line of a file. */
export function editorSchema(schema: z.ZodType, title: string): unknown {
  const jsonSchema = z.toJSONSchema(schema, { io: 'input' }) as Record<string, unknown>
  return { $schema: jsonSchema['$schema'], title, ...jsonSchema }
}

export function jobJsonSchema(): unknown {
  return editorSchema(JobFileSchema, 'Job file of swarm run')
}
