/** Schemas of the question whether work may go to the user's deputy. */
import * as z from 'zod'
import { Needs } from './common.ts'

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
  isChosen: z.boolean().optional().describe('the work must go to the deputy, so check only whether it may')
})

export const ObstacleSchema = z.object({
  reason: z.string().optional().describe('why the work must stay on this machine; absent if it may go')
})

export type HandoverJob = z.input<typeof HandoverSchema>['jobs'][number]
