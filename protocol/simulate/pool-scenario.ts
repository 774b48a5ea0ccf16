/** Building blocks for scenarios with pools. Every provider has one GPU. */
import { jobIdOf } from '../job-id.ts'
import { DEFAULT_TERM_MS } from '../limits.ts'
import type { JobSpec } from '../job-spec.ts'
import type { Hash } from '../messages/envelope.ts'
import type { PeerId, Requirements } from '../messages/messages.ts'
import type { PoolPolicy } from '../pool/types.ts'
import { NO_FAULTS } from './network.ts'
import {
  type ClusterPlan,
  gangSpec,
  type JobPlan,
  type NodePlan,
  type Scenario,
  settingsOf,
  unitOf
} from './scenario.ts'

export interface JobRequest {
  atMs: number
  runMs: number
  /** @default anna */
  requester?: PeerId
  stopAtMs?: number
  needs?: Partial<Requirements>
  spec?: Partial<JobSpec>
}

export function providerNode(self: PeerId, offering: boolean = true): NodePlan {
  return { self, settings: settingsOf(self, offering, [unitOf(`${self}:0`)]), skewMs: 0, driftPpm: 0 }
}

export function poolNode(self: PeerId, pool: PoolPolicy, cluster: ClusterPlan): NodePlan {
  const node = providerNode(self)
  return { ...node, settings: { ...node.settings, pool }, cluster }
}

/**
 * Builds a scenario from these providers and jobs, and adds the requester nodes. Jobs do not queue unless their `spec`
 * says so.
 */
export function scenarioWith(seed: number, hash: Hash, providers: NodePlan[], requests: JobRequest[]): Scenario {
  const jobs = requests.map(({ atMs, runMs, requester = 'anna', stopAtMs, ...request }, index): JobPlan => {
    const baseSpec = gangSpec(1, [String(runMs), '0'])
    const needs = { ...baseSpec.needs, isolation: 'any', termMs: DEFAULT_TERM_MS, ...request.needs }
    const trace = `pool ${index}`
    const spec = { ...baseSpec, waitMs: 0, ...request.spec, needs }
    return { atMs, requester, trace, job: jobIdOf(hash, requester, trace), spec, stopAtMs }
  })
  const requesters = [...new Set(jobs.map(({ requester }) => requester))].map((self) => providerNode(self, false))
  return { seed, nodes: [...providers, ...requesters], jobs, network: NO_FAULTS, faults: [], healAtMs: 0 }
}
