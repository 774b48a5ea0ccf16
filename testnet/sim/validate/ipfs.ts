/**
 * The IPFS network as ProbeLab measured it, with the settings of `testnet/scenarios/ipfs.yaml`. Only the DHT is
 * simulated.
 */
import { availability } from '../churn/schedule.ts'
import { CHURN_MODELS, type ChurnModel, HOUR_MS } from '../churn/model.ts'
import { KAD_NETWORKS } from '../scenario/kad-networks.ts'
import type { KadOptions } from '../scenario/kad-options.ts'
import { KadPart } from '../kad/part.ts'
import { Run } from '../run.ts'
import { UNCONSTRAINED_NODE, type Scenario, type WorkloadSpec } from '../scenario/scenario.ts'

/** The scenario settings that reproduce this network. Validation checks quote them in their descriptions. */
export const IPFS_SETTINGS = 'scenario: churn: ipfs-2021, protocol.kad.like: ipfs-2022'

/** Settings of a run. */
export interface IpfsOptions {
  seed: number
  /** Mean number of online nodes. */
  online: number
  hours: number
  kad?: Partial<KadOptions>
  /** Name of a churn model. @default ipfs-2021 */
  churn?: 'ipfs-2021' | 'ipfs-2023'
  workload?: WorkloadSpec
  /** Time before the first record is published. @default 1 h */
  initMs?: number
  /** Time over which the records are published. @default 1 h */
  publishOverMs?: number
}

/** Creates a run, which the caller advances. Returns it with its DHT component (`part`). */
export function ipfsRun(options: IpfsOptions): {
  run: Run
  part: KadPart
} {
  const {
    seed,
    online,
    hours,
    kad,
    churn = 'ipfs-2021',
    workload = {},
    initMs = HOUR_MS,
    publishOverMs = HOUR_MS
  } = options
  const model = CHURN_MODELS[churn] as ChurnModel
  // The total number of nodes needed per online node, since the rest are offline at any given time.
  const nodesPerOnlineNode = model.classes.reduce((sum, each) => sum + each.share / availability(each), 0)
  const scenario: Scenario = {
    name: 'ipfs-2022',
    level: 'S',
    seed,
    phases: { initMs, transitionMs: publishOverMs, measureMs: (hours + 1) * HOUR_MS },
    population: [{ ...UNCONSTRAINED_NODE, name: 'peer', count: Math.round(online * nodesPerOnlineNode), churn: 0 }],
    churn: [{ type: 'model', model }],
    network: { latency: { type: 'regions8', jitter: 0.1 }, loss: 0 },
    protocol: { kad: { ...KAD_NETWORKS['ipfs-2022'], ...kad }, gossip: {} },
    workload,
    faults: [],
    adversaries: [],
    modules: {}
  }
  const part = new KadPart()
  return { run: new Run(scenario, seed, { parts: [part] }), part }
}
