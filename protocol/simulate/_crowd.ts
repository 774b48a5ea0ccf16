/** Scenarios in which more jobs want GPUs than there are. */
import { jobIdOf } from '../job-id.ts'
import { createRng } from '../rng.ts'
import { hash } from './_seeds.ts'
import { drawScenario, type FaultPlan, type JobPlan, type Scenario } from './scenario.ts'

/** Every job ends within this time. */
const WAIT_MS = 3_600_000

/** Two providers with one GPU each, and four requesters that want them for three jobs each at the same time. */
export function crowd(seed: number, isFaulty: boolean): Scenario {
  const rng = createRng(seed).fork('crowd')
  const drawn = drawScenario(seed, rng.fork('nodes'), false, hash)
  const [first, second, ...others] = Array.from({ length: 6 }, (_, at) => {
    const self = `${at < 2 ? 'p' : 'r'}${at}`
    const node = drawn.nodes[0]!
    const units = node.settings.units.slice(0, 1).map((unit) => ({ ...unit, unit: `${self}:0` }))
    const settings = { ...node.settings, name: self, offering: at < 2, units, addrs: [] }
    return {
      self,
      settings,
      skewMs: rng.below(28_000) - 14_000,
      driftPpm: rng.below(400) - 200
    }
  })
  const [plan] = drawn.jobs
  const jobs = others.flatMap(({ self }) =>
    [0, 1, 2].map((number): JobPlan => {
      const trace = `crowd ${number}`
      const needs = { ...plan!.spec.needs, nodes: 1, minNodes: 0, perNode: false, ray: '' }
      const command = [String(5_000 + rng.below(25_000)), '0']
      const spec = { ...plan!.spec, needs, command, waitMs: WAIT_MS, dryRun: false }
      return {
        atMs: 100 + rng.below(2_000),
        requester: self,
        trace,
        job: jobIdOf(hash, self, trace),
        spec,
        stopAtMs: undefined
      }
    })
  )
  const crash = (): FaultPlan => {
    const peer = [first, second, ...others][rng.below(6)]!.self
    return { type: 'crash', atMs: rng.below(60_000), peer, downMs: 500 + rng.below(20_000) }
  }
  const faults = isFaulty ? Array.from({ length: 1 + rng.below(5) }, crash) : []
  const network = { ...drawn.network, dropPerMille: isFaulty ? rng.below(150) : 0 }
  return { ...drawn, nodes: [first!, second!, ...others], jobs, faults, network, healAtMs: isFaulty ? 60_000 : 0 }
}
