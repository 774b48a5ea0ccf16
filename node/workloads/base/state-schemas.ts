/** The shapes of workloads' state files. They require only what every release has written. */
import * as z from 'zod'
import { isTimeZone } from '../../core/offering/wall-clock.ts'
import { all } from '../../core/schema.ts'
import { parseState } from '../../core/state/parse.ts'

const Fields = z.object({})
const Text = z.string().min(1)
const Job = z.object({ needs: Fields, command: z.array(z.string()) })
const Named = z.object({ name: Text, openedAt: z.number() })
const Run = Named.extend({ output: Text, end: z.object({ state: Text }).optional() })
const ApiObject = z.object({ id: Text, status: Text, created_at: z.number() })

const SCHEMAS: Readonly<Record<string, z.ZodType>> = {
  'service.json': Named.extend({
    job: Job,
    replicas: z.number().or(Fields),
    ...all(z.number(), 'port', 'generation'),
    warm: Text.optional(),
    timeZone: Text.refine(isTimeZone).optional(),
    usedHours: z.array(z.number()).optional()
  }),
  'study.json': Run.extend({ job: Job, plan: z.object({ space: Fields, searcher: Fields }) }),
  'map.json': Run.extend({ job: Job, sources: z.array(z.unknown()) }),
  'steps.json': Run.extend({ steps: z.array(z.object({ name: Text, phase: Text, job: Job })) }),
  'batch.json': z.object({ batch: ApiObject, owner: z.string() }),
  'job.json': z.object({ job: ApiObject, service: Text, adapters: Fields, checkpoints: z.array(Fields) }),
  'file.json': ApiObject.extend({ bytes: z.number(), owner: z.string().optional(), expires_at: z.number().optional() }),
  // An empty key would admit requests without one, and an empty host would listen on every interface.
  '.access.json': z.object({
    port: z.number(),
    key: Text,
    network: z.object({ host: Text, port: z.number() }).optional()
  }),
  '.joined.json': z.array(
    z.object({ name: Text, invitation: Text, on: Text.optional(), isStandby: z.boolean().optional() })
  ),
  // A limit that is not a number would never be reached.
  '.keys.json': z.array(
    z.object({
      name: Text,
      digest: z.hex().length(64),
      kind: z.enum(['key', 'invitation']),
      services: z.array(Text),
      tokens: Fields,
      // A replica can report so many tokens that their sum is infinite, which JSON stores as null.
      day: z.object({ startedAt: z.number(), amount: z.number().nullable() }).optional(),
      ...all(z.number().optional(), 'requestsPerMinute', 'tokensPerDay', 'maxRequests', 'expiresAt')
    })
  )
}

export function parseStateFile<State>(name: string, bytes: Buffer): State | undefined {
  return parseState(bytes, SCHEMAS[name] ?? z.unknown())
}
