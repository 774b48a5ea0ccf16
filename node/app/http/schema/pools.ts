/** Schemas of pools, as their owner, a search and a job see them. */
import * as z from 'zod'
import { all, Count } from './common.ts'

const CAUSES = all(z.string().optional(), 'pending', 'problem')

export const PoolSchema = z.object({
  ...all(Count, 'max', 'starting', 'idle', 'busy', 'stopping'),
  providers: z.array(z.string()),
  ...CAUSES,
  retryInMs: z.number().optional()
})

export const ListedPoolSchema = z.object({ ...all(Count, 'max', 'running', 'freeUnits'), ...CAUSES })

export const AwaitedPoolSchema = z.object({ peer: z.string(), starting: Count, expectedMs: z.number(), ...CAUSES })

export const FunnelPoolSchema = z.object({ peer: z.string(), room: Count, problem: CAUSES.problem })
