/** API schemas of a node's peers, reachability and network file. */
import * as z from 'zod'
import { UdpReach } from '../../protocol/messages/messages.ts'
import { all, Count } from '../core/schema.ts'
import { ReachKind } from './reach-kind.ts'

export const PeerSchema = z.object({
  peer: z.string(),
  addrs: z.array(z.string()),
  connected: z.boolean(),
  direction: z.enum(['inbound', 'outbound']).optional(),
  rttMs: z.number().optional(),
  agent: z.string().optional(),
  lastSeenAt: Count.optional()
})

export const ReachabilitySchema = z.object({
  reachable: z.enum(['yes', 'no', 'unknown']),
  evidence: z.array(z.string())
})

export const JoiningSchema = z.object({
  through: z
    .object({ peer: z.string(), source: z.string() })
    .optional()
    .describe('the first peer, and the source of its address (empty for an inbound connection)'),
  alone: z
    .object({ forMs: Count, unanswered: Count })
    .optional()
    .describe('set while no peer is connected; `unanswered` counts the addresses that failed')
})

export const PortMappingSchema = z.object({
  state: z
    .enum(['asking', 'works', 'none', 'behind-another'])
    .describe('`none`: no router replies, or it refuses; `behind-another`: double NAT'),
  method: z.enum(['NAT-PMP', 'UPnP']).optional(),
  externalAddress: z.string().optional().describe("the router's WAN address"),
  why: z.string().optional().describe('why no port is mapped')
})

export const NatStatusSchema = z.object({
  udp: z.enum([...Object.values(UdpReach), '']).describe('UDP reachability; empty until it has been probed'),
  seenAs: z.string().optional().describe('the public address that peers observe, if behind NAT'),
  isPublic: z.boolean().describe('whether peers can dial this node without a relay'),
  relays: z.array(z.string()).describe('peers that relay connections to this node')
})

export const ReachViewSchema = NatStatusSchema.extend({
  kind: z.enum(ReachKind),
  text: z.string(),
  router: PortMappingSchema.optional().describe('absent if port mapping was not tried')
})

export const RelayUsageSchema = z.object({
  pairs: Count.describe('tunnels that this node relays now'),
  bytes: Count.describe('relayed since the node started')
})

export const DuplicateIdentitySchema = z.object({ name: z.string(), addrs: z.array(z.string()), seenAt: Count })

export const ClockSchema = z.object({
  verdict: z
    .enum(['right', 'own', 'unclear', 'unknown'])
    .describe(
      '`right`: most peers agree with this clock; `own`: most, and at least two, agree on another time; ' +
        '`unclear`: a peer differs and no other can decide; `unknown`: no peer has sent its time'
    ),
  aheadMs: z.number().describe("this clock's skew: negative if it is behind, 0 if it is right"),
  compared: Count.describe('number of peers compared'),
  peers: z.array(z.object({ peer: z.string(), aheadMs: z.number() })).describe('peers whose own clock is skewed')
})

export const ExclusionSchema = z.object({ peer: z.string(), why: z.string(), untilAt: Count, isProven: z.boolean() })

/** A newer version of the network file, and the number of peers that claim to have it but do not send it. */
export const WithheldSchema = z.object({ version: Count, peers: Count })

export const NetworkFileSchema = z.object({
  ...all(Count, 'version', 'madeAt', 'endsAt', 'threshold'),
  // This field keeps the name that it has in the signed network file.
  keepers: z.array(z.string()).describe('peer IDs of the network maintainers'),
  seeds: z.array(z.object({ peer: z.string(), address: z.string() })).describe('bootstrap nodes'),
  exclusions: z.array(ExclusionSchema).describe('peers that are banned now'),
  withheld: WithheldSchema.optional().describe('a newer version that peers have but do not send')
})

export const PeersSchema = z.object({ peers: z.array(PeerSchema) })
