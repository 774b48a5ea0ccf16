/** Warnings that follow from a scenario alone: its job trace was changed, or a part of it has no effect. */
import { createParts } from '../sim/parts.ts'
import { nodeCount, type Scenario, type TracedJob } from '../sim/scenario/scenario.ts'
import { providersWith } from './job-trace/read.ts'
import type { ScenarioFile } from './schema.ts'

/** The settings that have no effect under some condition, by name, and the reason. */
type Rule = [applies: boolean, settings: Record<string, unknown>, reason: string]

export function scenarioWarnings(file: ScenarioFile, scenario: Scenario): string[] {
  const unused = [...networkRules(file, scenario), ...jobRules(file, scenario)].flatMap(
    ([applies, settings, reason]) => {
      const names = Object.keys(settings).filter((name) => settings[name] !== undefined)
      return applies && names.length > 0 ? `${names.join(', ')}: ${reason}` : []
    }
  )
  return [...traceWarnings(scenario), ...unused]
}

function traceWarnings(scenario: Scenario): readonly string[] {
  const { jobs = [], warnings = [] } = scenario.workload.jobs?.trace ?? {}
  const users = new Set(jobs.flatMap(({ user }) => user ?? [])).size
  const requesters = nodeCount(scenario) - providersWith(1, scenario.population) || nodeCount(scenario)
  if (users <= requesters) return warnings
  return [
    ...warnings,
    `${users} users share ${requesters} requesters, and so their turns in queues; give a class without GPUs ${users} nodes`
  ]
}

function networkRules({ protocol = {}, modules = {}, ...file }: ScenarioFile, scenario: Scenario): Rule[] {
  const parts = createParts(scenario).map(({ name }) => name)
  const classes = typeof file.population === 'number' ? [] : file.population
  const { jobs } = scenario.workload
  const kad = { 'protocol.kad': protocol.kad, 'modules.lookup': modules.lookup }
  const gossip = { 'protocol.gossip': protocol.gossip, 'modules.mesh': modules.mesh }
  const price = classes.find((each) => each.price !== undefined && (each.gpu === undefined || jobs === undefined))
  const relays = classes.find((each) => each.relays !== undefined)
  const hasChurnModel = scenario.churn.some(({ type }) => type === 'model') && modules.churn === undefined
  return [
    [true, { 'protocol.swarm.heartbeat': protocol.swarm }, 'no effect, since the protocol fixes it at 1 s'],
    [jobs === undefined && !parts.includes('kad'), kad, 'no effect without lookups, records or jobs'],
    [jobs !== undefined && jobs.discovery !== 'kademlia', kad, 'no effect on jobs without `discovery: kademlia`'],
    [
      protocol.kad?.like === undefined,
      { 'protocol.kad.dialLimit': protocol.kad?.dialLimit },
      'no effect without `like`'
    ],
    [
      modules.lookup !== undefined,
      { 'protocol.kad.resiliency': protocol.kad?.resiliency },
      'replaced by modules.lookup'
    ],
    [jobs === undefined && !parts.includes('gossip'), gossip, 'no effect without gossip or jobs'],
    [jobs === undefined, { 'network.private': file.network?.private }, 'no effect without jobs'],
    [true, { price }, 'no effect without GPUs and jobs'],
    [classes.every(({ nat = 'public' }) => nat === 'public'), { relays }, 'no effect, since no node is behind NAT'],
    [!hasChurnModel, { diurnal: file.diurnal }, 'no effect without a churn model']
  ]
}

function jobRules({ workload: { jobs }, ...file }: ScenarioFile, scenario: Scenario): Rule[] {
  if (jobs === undefined) return []
  const { trace, central, minNodesPart = 1 } = scenario.workload.jobs ?? {}
  const isTraced = (field: keyof TracedJob): boolean => trace?.jobs.every((job) => job[field] !== undefined) === true
  const onlyInSwarm = {
    protocol: file.protocol,
    prices: file.prices,
    adversary: file.adversary,
    'modules.ranking': file.modules?.ranking,
    'workload.jobs.prefer': jobs.prefer,
    'workload.jobs.bids': jobs.bids,
    'network.loss': file.network?.loss,
    nat: scenario.population.find(({ nat }) => nat !== 'public'),
    partition: scenario.faults.find(({ kind }) => kind === 'partition'),
    'minNodes below 100%': (minNodesPart > 0 && minNodesPart < 1) || undefined
  }
  return [
    [isTraced('durationMs'), { 'workload.jobs.duration': jobs.duration }, 'replaced by the job trace'],
    [isTraced('nodes'), { 'workload.jobs.nodes': jobs.nodes }, 'replaced by the job trace'],
    [isTraced('gpus'), { 'workload.jobs.gpus': jobs.gpus }, 'replaced by the job trace'],
    [central !== undefined, onlyInSwarm, 'no effect on a central scheduler']
  ]
}
