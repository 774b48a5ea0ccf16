/** API schemas of the network paths between the members of a job. */
import * as z from 'zod'
import { Count } from '../../core/schema.ts'

export const CandidateSchema = z.object({
  kind: z
    .enum(['lan', 'public', 'mapped', 'relay'])
    .describe("the member's private, public or NAT-mapped address, or a port at a relay"),
  address: z.string(),
  port: z.number(),
  relay: z.string().optional().describe("the relay's peer ID"),
  relayName: z.string().optional().describe('the name that the relay claims'),
  rttMs: z.number().optional(),
  loss: z.number().optional().describe('packet loss of recent pings, from 0 to 1'),
  mtu: z.number().optional()
})

export const PairSchema = z.object({
  peer: z.string(),
  state: z.enum(['searching', 'up', 'failed']),
  foundMs: z.number().optional().describe('time from the first probe to the first reply'),
  receiveMbps: z.number().optional().describe('bandwidth from `peer` on the path in use, if measured'),
  used: Count.optional().describe('index of the candidate in use'),
  why: z.string().describe('why that candidate was chosen'),
  streams: z.enum(['tls', 'libp2p']).optional().describe('the transport of TCP connections, if not WireGuard'),
  mtu: z.number().describe('MTU of the tunnel'),
  candidates: z.array(CandidateSchema)
})
