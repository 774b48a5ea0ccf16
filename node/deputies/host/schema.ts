/** The deputies that this machine runs for others, as its owner sees them. */
import * as z from 'zod'
import { Count } from '../../core/schema.ts'

export const HostedDeputySchema = z.object({
  user: z.string().describe("the peer ID of the user's machine"),
  name: z.string().describe("the friend's or member's name"),
  state: z
    .enum(['busy', 'running', 'idle', 'stopped'])
    .describe('`running`: it has no work, and stops soon. `idle`: it uses no memory. `stopped`: it cannot run'),
  why: z.string().optional().describe('why it cannot run, or has no network'),
  port: Count.optional().describe('the port of `deputyPorts` that it has taken'),
  usedBytes: Count,
  uncollected: Count.describe('the number of results that its user has not downloaded'),
  services: Count.optional().describe('the number of services that it runs, if any'),
  createdAt: Count,
  contactAt: Count.describe("when its user's machine last asked for it"),
  deletesAt: Count.optional().describe('when it is deleted, unless it gets work or is contacted before')
})
export type HostedDeputyView = z.infer<typeof HostedDeputySchema>

export const HostedDeputiesSchema = z.object({
  allowed: z.enum(['off', 'friends', 'members']).describe('the setting `deputies`'),
  problem: z.string().optional().describe('why this machine can run none'),
  ports: z.string().describe('the setting `deputyPorts`'),
  maxDeputies: Count,
  memoryMib: Count,
  quotaBytes: Count,
  deputies: z.array(HostedDeputySchema)
})
export type HostedDeputies = z.infer<typeof HostedDeputiesSchema>

export const RemovedDeputiesSchema = z.object({ removed: z.array(HostedDeputySchema) })
