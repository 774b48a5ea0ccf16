/** API schemas of the response to a job's submission. */
import * as z from 'zod'
import { Count } from '../core/schema.ts'

export const PackedSourceSchema = z.object({
  sha256: z.string(),
  sizeBytes: Count,
  files: Count,
  uploadWarnings: z
    .array(z.string())
    .optional()
    .describe('warnings about uploaded content, such as a local path in a file'),
  leftOut: z.array(z.string()).describe('what was not uploaded, and why')
})

export const SubmittedImageSchema = z.object({
  name: z.string().describe('with its digest: `docker.io/library/python:3.12@sha256:…`'),
  sizeBytes: Count,
  isPrivate: z
    .literal(true)
    .optional()
    .describe('its registry requires a login; providers get it from this node and can read it')
})

export const SubmittedPackagesSchema = z.object({
  name: z.string().describe('the requested packages, with their versions'),
  count: Count.describe('number of packages, including dependencies'),
  sizeBytes: Count
})

export const SubmittedSchema = z.object({
  job: z.string(),
  archive: PackedSourceSchema,
  restrictedBy: z.array(z.string()).optional().describe('the rules that restrict its providers'),
  continues: z.array(z.string()).optional().describe('the jobs of `unapplied` whose files it gets'),
  image: SubmittedImageSchema.optional(),
  apt: SubmittedPackagesSchema.optional()
})
