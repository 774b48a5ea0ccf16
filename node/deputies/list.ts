/**
 * The `list` of a deputy's report: its newest work, in the form of the API. It comes from another machine and perhaps
 * from another release, so each row is checked by itself.
 */
import * as z from 'zod'
import { JobSchema } from '../jobs/job-schema.ts'
import { ParentSchema, WorkloadRowSchema } from '../workloads/list/schema.ts'
import { MapSchema } from '../workloads/maps/schema.ts'
import { StepsSchema } from '../workloads/pipelines/schema.ts'
import { ServiceSchema } from '../workloads/serving/schema.ts'
import { StudySchema } from '../workloads/studies/schema.ts'
import type { DeputyReport } from './report.ts'

/** How long a list waits for the host. It leaves one of three seconds for the command itself. */
export const REPORT_WAIT_MS = 2000

/** IDs end up in paths and in suggested commands. */
const ListedJobSchema = JobSchema.extend({
  job: z.string().regex(/^j-[0-9a-f]{16}$/),
  parent: ParentSchema.optional()
})

export const ROW_SCHEMAS = {
  /** As in `swarm ps`: single jobs, and one row for each workload. */
  rows: z.union([ListedJobSchema, WorkloadRowSchema]),
  /** Also those of workloads. */
  jobs: ListedJobSchema,
  maps: MapSchema,
  studies: StudySchema,
  steps: StepsSchema,
  services: ServiceSchema
}

export type SectionName = keyof typeof ROW_SCHEMAS
export type RowOf<Name extends SectionName> = z.infer<(typeof ROW_SCHEMAS)[Name]>

export interface Section<Row> {
  /** Newest first. */
  rows: Row[]
  /** `older` rows did not fit. `any` means that a row of any age may be missing. */
  lacks: 'none' | 'older' | 'any'
}

export type DeputyList = { [Name in SectionName]: Section<RowOf<Name>> }

const SectionSchema = z.object({ rows: z.array(z.unknown()), lacks: z.enum(['none', 'older', 'any']) })

/** @param report undefined if the deputy has never run, and so has no work */
export function sectionOf<Name extends SectionName>(
  report: DeputyReport | undefined,
  name: Name
): Section<RowOf<Name>> {
  if (report === undefined) return { rows: [], lacks: 'none' }
  return checkSection(name, (report.list as Partial<DeputyList> | null | undefined)?.[name])
}

/** Leaves out the rows that this release cannot read. */
export function checkSection<Name extends SectionName>(name: Name, section: unknown): Section<RowOf<Name>> {
  const { rows: unchecked, lacks } = SectionSchema.safeParse(section).data ?? { rows: [], lacks: 'any' as const }
  const rows = unchecked.flatMap((row) => ROW_SCHEMAS[name].safeParse(row).data ?? []) as Array<RowOf<Name>>
  return { rows, lacks: rows.length < unchecked.length ? 'any' : lacks }
}
