/** Reduces a scenario to what a testnet can replay. The simulator runs the same reduced scenario, so that both compare. */
import { UsageError } from '../../node/app/command/errors.ts'
import { nodeCount, type Scenario, UNCONSTRAINED_NODE } from '../sim/scenario/scenario.ts'

/** About what a node with a small job needs. */
const NODE_BYTES = 200e6

/**
 * @param canPartition whether the testnet has network namespaces
 * @returns `leftOut` names the settings that were removed
 * @throws UsageError if the scenario cannot be replayed at all
 */
export function replayable(scenario: Scenario, canPartition: boolean): { scenario: Scenario; leftOut: string[] } {
  const {
    workload: { jobs, ...otherWorkloads },
    prices,
    ...rest
  } = scenario
  if (jobs === undefined)
    throw new UsageError('this scenario has no jobs', 'replay its churn with `sim schedule` and `swarm-testnet churn`')
  checkReplayable(scenario)
  const { speeds, exchange, ...plainJobs } = jobs
  const { population, network, protocol, faults, adversaries } = scenario
  const { churn: _, workload, ...otherModules } = scenario.modules
  const keptFaults = faults.filter(({ kind }) => canPartition || kind !== 'partition')
  const isUsed = {
    'network.latency': network.latency.type !== 'constant' || network.latency.ms > 1,
    'network.loss': network.loss > 0,
    bandwidth: population.some((each) => Math.min(each.upBytesPerMs, each.downBytesPerMs) < Infinity),
    nat: population.some(({ nat }) => nat !== 'public'),
    protocol: Object.keys({ ...protocol.kad, ...protocol.gossip }).length > 0,
    prices: prices !== undefined,
    adversary: adversaries.length > 0,
    'partitions, which need root': keptFaults.length < faults.length,
    'workload.jobs.checkpoint': jobs.checkpointEveryMs > 0,
    'workload.jobs.minNodes below 100%': !Number.isInteger(jobs.minNodesPart),
    'workload.jobs.speeds': speeds !== undefined,
    'workload.jobs.exchange': exchange !== undefined,
    'requests of modules.workload other than jobs': workload !== undefined
  }
  return {
    leftOut: [
      ...Object.entries(isUsed).flatMap(([name, used]) => (used ? name : [])),
      ...Object.keys(otherWorkloads).map((name) => `workload.${name}`),
      ...Object.keys(otherModules).map((name) => `modules.${name}`)
    ],
    scenario: {
      ...rest,
      population: population.map((each) => ({ ...each, ...UNCONSTRAINED_NODE, churn: each.churn })),
      network: { ...network, latency: { type: 'constant', ms: 1 }, loss: 0 },
      protocol: { kad: {}, gossip: {} },
      workload: { jobs: { ...plainJobs, checkpointEveryMs: 0, minNodesPart: Math.ceil(jobs.minNodesPart) } },
      faults: keptFaults,
      adversaries: [],
      modules: workload === undefined ? {} : { workload }
    }
  }
}

function checkReplayable(scenario: Scenario): void {
  if (scenario.workload.jobs?.central !== undefined)
    throw new UsageError('real nodes have no central scheduler', 'pass --set workload.jobs.scheduler=swarm')
  const maxNodes = Math.floor(process.availableMemory() / NODE_BYTES)
  if (nodeCount(scenario) > maxNodes)
    throw new UsageError(
      `this scenario has ${nodeCount(scenario)} nodes, and this machine has memory for ${maxNodes}`,
      'use fewer, with --set population.CLASS.count=N'
    )
}
