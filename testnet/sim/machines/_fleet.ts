/**
 * A fleet for tests in a `TestWorld`: providers with one A100 each, a few requesters, and jobs as a Poisson process.
 */
import type { LogLine } from '../../../protocol/checker/checker.ts'
import { TestWorld, type TestWorldOptions } from '../_world.ts'
import { type AdversarySpec, type NodeClass, UNCONSTRAINED_NODE, type PricesSpec } from '../scenario/scenario.ts'
import { type JobsSpec, DEFAULT_JOBS_SPEC } from '../workload/jobs.ts'
import { MachinesPart } from './part.ts'

export interface FleetOptions {
  providers?: number
  requesters?: number
  seed?: number
  jobs?: Partial<JobsSpec>
  adversaries?: AdversarySpec[]
  /** Whether nodes may crash, so that journals are kept. @default true */
  crashes?: boolean
  world?: Partial<TestWorldOptions>
  prices?: PricesSpec
  /** Bandwidth of each provider in both directions. @default no limit */
  bytesPerMs?: number
}

/** A fleet while it runs. */
export interface Fleet {
  world: TestWorld
  part: MachinesPart
  /** The log lines of all nodes. */
  lines: Array<LogLine & { at: number }>
  /** Runs until `atMs`, ends the run and gives the broken invariants. */
  end(atMs: number): string[]
}

const LINE = { ...UNCONSTRAINED_NODE, region: 2 }
const A100 = { model: 'A100', vramMib: 40_960, units: 1, microPerGpuHour: 1_000_000 }

/** Small and short jobs; tests override fields. */
export const JOBS: JobsSpec = {
  ...DEFAULT_JOBS_SPEC,
  everyMs: 20_000,
  nodes: { least: 1, most: 3 },
  durationMs: { meanMs: 30_000, shape: 'constant' }
}

/** Creates a fleet. The providers have the lowest numbers. */
export function fleet(options: FleetOptions = {}): Fleet {
  const { providers = 20, requesters = 3, seed = 1, jobs, adversaries = [], crashes = true } = options
  const { prices, bytesPerMs = Infinity } = options
  const population: NodeClass[] = [
    { name: 'provider', count: providers, gpu: A100, ...LINE, upBytesPerMs: bytesPerMs, downBytesPerMs: bytesPerMs },
    { name: 'requester', count: requesters, ...LINE }
  ]
  const lines: Fleet['lines'] = []
  const part = new MachinesPart({ onLine: (line) => lines.push({ ...line, at: world.kernel.now }) })
  const faults = crashes ? [{ kind: 'mass-leave', atMs: 0, part: 0, how: 'crash' } as const] : []
  const world: TestWorld = new TestWorld({
    nodes: providers + requesters,
    seed,
    latencyMs: 40,
    ...options.world,
    scenario: {
      population,
      adversaries,
      faults,
      workload: { jobs: { ...JOBS, ...jobs } },
      ...(prices === undefined ? {} : { prices })
    },
    parts: [part]
  })
  return {
    world,
    part,
    lines,
    end(atMs) {
      world.run(atMs)
      world.finish()
      return part.violations().map(({ invariant, message }) => `${invariant} ${message}`)
    }
  }
}
