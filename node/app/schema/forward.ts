/** API schemas of port forwarding. */
import * as z from 'zod'
import { Count } from '../../core/schema.ts'
import { JobPhase } from '../../jobs/phase.ts'

export const Port = z.number().int().min(1).max(65_535)

export const Rank = z.number().int().nonnegative().max(255)

export const ForwardEventSchema = z.discriminatedUnion('type', [
  z.object({
    type: z.literal('listening'),
    local: Port,
    port: Port,
    rank: Rank.optional(),
    wanted: Port.optional().describe('the requested local port, if it was taken')
  }),
  z.object({
    type: z.literal('running'),
    attempt: Count,
    providers: z.array(z.string()).describe('their names, by rank'),
    lead: Count.describe('the rank that runs the program')
  }),
  z.object({ type: z.literal('waiting'), phase: z.enum(JobPhase) }),
  z.object({ type: z.literal('refused'), port: Port, rank: Rank.optional(), reason: z.string() }),
  z.object({ type: z.literal('ended') })
])
