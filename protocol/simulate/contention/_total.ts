/** Scenarios whose jobs ask for a total of GPUs. */
import { withTotalGpus } from '../../fit/total.ts'
import { createRng } from '../../rng.ts'
import { type JobPlan, type NodePlan, type Scenario, unitOf } from '../scenario.ts'
import { SYNC_COMMAND } from '../world.ts'

/** Gives a provider this many GPUs. */
export function withGpus(node: NodePlan, count: number, isAllOrNone = false): NodePlan {
  const units = Array.from({ length: count }, (_, index) => unitOf(`${node.self}:${index}`))
  const together = isAllOrNone && { together: units.map(({ unit }) => unit) }
  return { ...node, settings: { ...node.settings, units, ...together } }
}

export function withTotal(job: JobPlan, totalGpus: number): JobPlan {
  const { needs } = job.spec
  const total = withTotalGpus({ ...needs, minNodes: Math.min(1, needs.minNodes) }, totalGpus)
  return { ...job, spec: { ...job.spec, needs: total } }
}

/** Makes a scenario's providers unequal. Its first job, and most others, then ask for a total. */
export function withTotals<S extends Scenario>(scenario: S): S {
  const rng = createRng(scenario.seed).fork('total')
  const nodes = scenario.nodes.map((node) => withGpus(node, 1 + rng.below(4), rng.below(6) === 0))
  const gpus = nodes.flatMap(({ settings }) => (settings.offering ? settings.units : [])).length
  const jobs = scenario.jobs.map((job, index) => {
    const isKept = job.spec.command[0] === SYNC_COMMAND || (index > 0 && rng.below(4) === 0)
    return { ...(isKept ? job : withTotal(job, 1 + rng.below(gpus))), mayEndEarly: true }
  })
  return { ...scenario, nodes, jobs }
}
