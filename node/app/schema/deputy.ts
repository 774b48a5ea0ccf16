/** Schemas of the deputy's rows, and of the question whether work may go to it. */
import * as z from 'zod'
import { ROW_SCHEMAS } from '../../deputies/list.ts'
import { DeputySchema } from '../../deputies/own/schema.ts'
import type { Row } from '../../workloads/list/page.ts'
import { Needs } from './common.ts'
import { JobsQuery } from './jobs.ts'

export const DeputyRowsQuery = JobsQuery.pick({ state: true, text: true, plans: true })

export const DeputyRowsSchema = z.object({
  deputy: DeputySchema.omit({ report: true }).optional().describe('absent if the user has none'),
  rows: z.array(ROW_SCHEMAS.rows).describe('its jobs and workloads, newest first'),
  isComplete: z.boolean().describe('false if its report lacks rows that may match')
})
export type DeputyRowsJson = Omit<z.infer<typeof DeputyRowsSchema>, 'rows'> & { rows: Row[] }

export const DeputyServicesSchema = DeputyRowsSchema.extend({
  rows: z.array(ROW_SCHEMAS.services).describe('its services, newest first')
})
export type DeputyServicesJson = z.infer<typeof DeputyServicesSchema>

export const HandoverSchema = z.object({
  jobs: z.array(
    z.object({
      needs: Needs,
      command: z.array(z.string()),
      only: z.string().optional(),
      volume: z.array(z.string()).optional(),
      notify: z.array(z.string()).optional()
    })
  ),
  isChosen: z.boolean().optional().describe('the work must go to the deputy, so check only whether it may'),
  isService: z.boolean().optional().describe('the jobs are replicas, which must not need money even then')
})

export const ObstacleSchema = z.object({
  reason: z.string().optional().describe('why the work must stay on this machine; absent if it may go')
})

export type HandoverJob = z.input<typeof HandoverSchema>['jobs'][number]
