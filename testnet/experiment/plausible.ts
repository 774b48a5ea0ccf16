/**
 * Rejects scenarios that are valid but meaningless, such as a fault after the run's end, or an attack on jobs in a run
 * without jobs.
 */
import { UsageError } from '../../node/app/command/errors.ts'
import { durationMs, type Scenario } from '../sim/scenario/scenario.ts'
import { linkBytesPerMs } from '../sim/workload/exchange.ts'
import type { LocateField } from './resolve.ts'
import type { ScenarioFile } from './schema.ts'
import { providersWith } from './job-trace/read.ts'

/** Adversaries that have no effect without jobs. */
const JOB_ADVERSARIES: ReadonlySet<string> = new Set(['liar', 'hoarder', 'double-booker'])

/**
 * Checks a scenario.
 * @throws UsageError that names the field and suggests a fix
 */
export function checkPlausible(file: ScenarioFile, scenario: Scenario, at: LocateField): void {
  const endMs = durationMs(scenario)
  for (const [index, { at: faultTime }] of (file.faults ?? []).entries())
    if ((scenario.faults[index]?.atMs ?? 0) >= endMs)
      throw new UsageError(
        `${at(['faults', index, 'at'])}: ${faultTime} is not accepted; use a time before the run's end, ${endMs / 1000} s`
      )
  const unusedReason = file.churn === undefined ? undefined : unusedChurn(file)
  if (unusedReason !== undefined) throw new UsageError(`${at(['churn'])}: ${unusedReason}`)
  checkJobs(file, scenario, at)
  checkPrices(file, scenario, at)
  checkSchedules(file, scenario, at)
}

/**
 * Returns an error message if the top-level `churn` has no effect because every class overrides it, otherwise
 * undefined.
 */
export function unusedChurn({ population }: ScenarioFile): string | undefined {
  if (typeof population === 'number' || population.some(({ churn }) => churn === undefined)) return undefined
  return `every class defines its own churn; use population.${population[0]?.class}.churn`
}

function checkTotal(
  { workload: { jobs }, modules }: ScenarioFile,
  population: Scenario['population'],
  locate: LocateField
): void {
  if (jobs?.totalGpus === undefined) return
  const where = locate(['workload', 'jobs', 'totalGpus'])
  const conflicts = {
    nodes: jobs.nodes !== undefined,
    gpus: jobs.gpus !== undefined,
    trace: jobs.trace !== undefined,
    exchange: jobs.exchange !== undefined,
    'a central scheduler': (jobs.scheduler ?? 'swarm') !== 'swarm',
    'a workload module': modules?.workload !== undefined
  }
  const conflict = Object.entries(conflicts).find(([, isSet]) => isSet)
  if (conflict !== undefined) throw new UsageError(`${where}: it cannot be combined with ${conflict[0]}; remove one`)
  const offered = population.reduce((sum, { gpu, count }) => sum + (gpu?.units ?? 0) * count, 0)
  if (jobs.totalGpus > offered)
    throw new UsageError(`${where}: ${jobs.totalGpus} is not accepted; the nodes offer ${offered} GPUs`)
}

function checkJobs(file: ScenarioFile, { population, workload: { jobs } }: Scenario, locate: LocateField): void {
  if (jobs === undefined) {
    const ineffectiveIndex = (file.adversary ?? []).findIndex(({ kind }) => JOB_ADVERSARIES.has(kind))
    const problem = 'has no effect without jobs; add workload.jobs'
    if (ineffectiveIndex !== -1)
      throw new UsageError(
        `${locate(['adversary', ineffectiveIndex])}: a ${file.adversary?.[ineffectiveIndex]?.kind} ${problem}`
      )
    if (file.modules?.ranking !== undefined)
      throw new UsageError(`${locate(['modules', 'ranking'])}: a ranking ${problem}`)
    if (file.prices !== undefined) throw new UsageError(`${locate(['prices'])}: dynamic pricing ${problem}`)
    return
  }
  const providers = providersWith(1, population)
  if (providers === 0)
    throw new UsageError(
      `${locate(['workload', 'jobs'])}: no node offers GPUs; add them to a population class, like gpu: A100:80GB:1`
    )
  checkTotal(file, population, locate)
  if (jobs.gpus !== undefined && providersWith(jobs.gpus, population) < jobs.nodes.least)
    throw new UsageError(
      `${locate(['workload', 'jobs', 'gpus'])}: too few nodes offer ${jobs.gpus} GPUs; use fewer, or larger providers`
    )
  if (jobs.nodes.least > providers)
    throw new UsageError(
      `${locate(['workload', 'jobs', 'nodes'])}: ${jobs.nodes.least} is not accepted; ${providers} nodes offer GPUs`
    )
}

/**
 * With dynamic pricing, a provider first checks its earnings after one to two intervals (`prices.every`), so the run
 * must last at least two.
 */
function checkPrices({ prices }: ScenarioFile, scenario: Scenario, locate: LocateField): void {
  const longestMs = (durationMs(scenario) - scenario.phases.initMs) / 2
  if (prices === undefined || (scenario.prices?.everyMs ?? 0) <= longestMs) return
  throw new UsageError(
    `${locate(['prices', 'every'])}: ${prices.every} is too long for this run; use at most ${longestMs / 1000} s, or measure for longer`
  )
}

/**
 * `workload.jobs.exchange` is data, such as gradients, that a job's members send each other. Returns the reason if it
 * is set but would take no time, otherwise undefined. This does not throw, since a sweep may include such a case as a
 * baseline.
 */
export function whyExchangeHasNoEffect({ population, workload: { jobs }, modules }: Scenario): string | undefined {
  if (jobs?.exchange === undefined) return undefined
  // A workload module sets each job's node count itself.
  const hasTracedGangs = jobs.trace?.jobs.some(({ nodes = 1 }) => nodes > 1) === true
  if (jobs.nodes.most < 2 && !hasTracedGangs && modules.workload === undefined)
    return 'a job on one node exchanges nothing; set workload.jobs.nodes to 2 or more'
  if (population.some((each) => each.gpu !== undefined && linkBytesPerMs(each) < Infinity)) return undefined
  return 'it takes no time, because all providers have unlimited bandwidth; give their class some, like bandwidth: 1Gbit'
}

/** Traces and schedules from files must have a slot for each node, and must cover the entire run. */
function checkSchedules(file: ScenarioFile, scenario: Scenario, locate: LocateField): void {
  if (scenario.modules.churn !== undefined) return
  for (const [churn, spec] of scenario.churn.entries()) {
    if (spec.type === 'model') continue
    const { nodes, durationMs: coveredMs } = spec.schedule
    const classIndex = scenario.population.findIndex((each) => each.churn === churn)
    const isClassChurn = Array.isArray(file.population) && file.population[classIndex]?.churn !== undefined
    const where = locate(isClassChurn ? ['population', classIndex, 'churn'] : ['churn'])
    const neededSlots = scenario.population.reduce((sum, each) => sum + (each.churn === churn ? each.count : 0), 0)
    if (neededSlots > nodes)
      throw new UsageError(`${where}: it has ${nodes} slots for ${neededSlots} nodes; use fewer nodes`)
    const endMs = durationMs(scenario)
    if (endMs > coveredMs)
      throw new UsageError(
        `${where}: it covers ${coveredMs / 1000} s of a run of ${endMs / 1000} s; shorten the phases`
      )
  }
}
