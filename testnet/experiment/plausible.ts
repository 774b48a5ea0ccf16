/**
 * Refuses scenarios that would run and mean nothing, such as a fault after the run's end, or an attack on jobs in a run
 * without jobs.
 */
import { UsageError } from '../../node/app/command/errors.ts'
import { durationMs, type Scenario } from '../sim/scenario/scenario.ts'
import { lineBytesPerMs } from '../sim/workload/exchange.ts'
import type { LocateField } from './resolve.ts'
import type { ScenarioFile } from './schema.ts'

/** Adversaries that do something only if there are jobs. */
const AGAINST_JOBS: ReadonlySet<string> = new Set(['liar', 'hoarder', 'double-booker'])

/** Checks a scenario. @throws UsageError naming the field and what to write instead */
export function checkPlausible(file: ScenarioFile, scenario: Scenario, at: LocateField): void {
  const endMs = durationMs(scenario)
  for (const [index, { at: moment }] of (file.faults ?? []).entries())
    if ((scenario.faults[index]?.atMs ?? 0) >= endMs)
      throw new UsageError(
        `${at(['faults', index, 'at'])}: ${moment} is not accepted; use a time before the run's end, ${endMs / 1000} s`
      )
  const unused = file.churn === undefined ? undefined : unusedChurn(file)
  if (unused !== undefined) throw new UsageError(`${at(['churn'])}: ${unused}`)
  checkJobs(file, scenario, at)
  checkPrices(file, scenario, at)
  checkSchedules(file, scenario, at)
}

/** The reason why the scenario's own `churn` would have no effect: every class has its own. Undefined if it has one. */
export function unusedChurn({ population }: ScenarioFile): string | undefined {
  if (typeof population === 'number' || population.some(({ churn }) => churn === undefined)) return undefined
  return `every class defines its own churn; use population.${population[0]?.class}.churn`
}

function checkJobs(file: ScenarioFile, { population, workload: { jobs } }: Scenario, at: LocateField): void {
  if (jobs === undefined) {
    const idle = (file.adversary ?? []).findIndex(({ kind }) => AGAINST_JOBS.has(kind))
    const what = 'has no effect without jobs; add workload.jobs'
    if (idle !== -1) throw new UsageError(`${at(['adversary', idle])}: a ${file.adversary?.[idle]?.kind} ${what}`)
    if (file.modules?.ranking !== undefined) throw new UsageError(`${at(['modules', 'ranking'])}: a ranking ${what}`)
    if (file.prices !== undefined) throw new UsageError(`${at(['prices'])}: dynamic pricing ${what}`)
    return
  }
  const providers = population.reduce((sum, { gpu, count }) => sum + (gpu === undefined ? 0 : count), 0)
  if (providers === 0)
    throw new UsageError(
      `${at(['workload', 'jobs'])}: no node offers GPUs; add them to a population class, like gpu: A100:80GB:1`
    )
  if (jobs.nodes.least > providers)
    throw new UsageError(
      `${at(['workload', 'jobs', 'nodes'])}: ${jobs.nodes.least} is not accepted; ${providers} nodes offer GPUs`
    )
}

/** A provider looks at its earnings for the first time after one to two intervals, so the run must have two of them. */
function checkPrices({ prices }: ScenarioFile, scenario: Scenario, at: LocateField): void {
  const longestMs = (durationMs(scenario) - scenario.phases.initMs) / 2
  if (prices === undefined || (scenario.prices?.everyMs ?? 0) <= longestMs) return
  throw new UsageError(
    `${at(['prices', 'every'])}: ${prices.every} is too long for this run; use at most ${longestMs / 1000} s, or measure for longer`
  )
}

/**
 * The reason why `workload.jobs.exchange` would take no time. Undefined if it takes some, or if there is none. One cell of
 * a sweep may well be without effect, to compare the others with it.
 */
export function unfeltExchange({ population, workload: { jobs }, modules }: Scenario): string | undefined {
  if (jobs?.exchange === undefined) return undefined
  // A workload module says for each job how many nodes it needs.
  if (jobs.nodes.most < 2 && modules.workload === undefined)
    return 'a job on one node exchanges nothing; set workload.jobs.nodes to 2 or more'
  if (population.some((each) => each.gpu !== undefined && lineBytesPerMs(each) < Infinity)) return undefined
  return 'it takes no time, because all providers have unlimited bandwidth; give their class some, like bandwidth: 1Gbit'
}

/** Traces and schedules from files must have a place for each node, and must cover the whole run. */
function checkSchedules(file: ScenarioFile, scenario: Scenario, at: LocateField): void {
  if (scenario.modules.churn !== undefined) return
  for (const [churn, spec] of scenario.churn.entries()) {
    if (spec.type === 'model') continue
    const { nodes, durationMs: coveredMs } = spec.schedule
    const first = scenario.population.findIndex((each) => each.churn === churn)
    const isOwn = Array.isArray(file.population) && file.population[first]?.churn !== undefined
    const where = at(isOwn ? ['population', first, 'churn'] : ['churn'])
    const asked = scenario.population.reduce((sum, each) => sum + (each.churn === churn ? each.count : 0), 0)
    if (asked > nodes) throw new UsageError(`${where}: it has ${nodes} slots for ${asked} nodes; use fewer nodes`)
    const endMs = durationMs(scenario)
    if (endMs > coveredMs)
      throw new UsageError(
        `${where}: it covers ${coveredMs / 1000} s of a run of ${endMs / 1000} s; shorten the phases`
      )
  }
}
