/**
 * `POST /sync`: receives events from the Python package `node/python/_swarm_sync`, which implements `--sync`: it
 * changes how a DDP script synchronizes between providers.
 */
import * as z from 'zod'
import type { SyncEvent } from '../../../protocol/messages/sync.ts'
import { JobApiRefusal, type JobApiRoute, jsonOf, reply } from './route.ts'

const MAX_BODY_BYTES = 64 * 1024

const Count = z.int().min(0).max(65_535)
const SyncEventSchema = z.discriminatedUnion('event', [
  z.object({ event: z.enum(['started', 'saved']) }),
  z.object({ event: z.literal('lost'), rank: Count, replacement: Count, left: Count }),
  z.object({ event: z.literal('note'), text: z.string().min(1) })
])

export function syncRoute(onEvent: (event: SyncEvent) => void): JobApiRoute {
  return {
    prefix: '/sync',
    async handle(request, response) {
      if (request.method !== 'POST') throw new JobApiRefusal(405, 'events must use POST')
      const { data, error } = SyncEventSchema.safeParse(await jsonOf(request, MAX_BODY_BYTES))
      if (error !== undefined) throw new JobApiRefusal(400, z.prettifyError(error))
      onEvent(data)
      reply(response, 204)
    }
  }
}
