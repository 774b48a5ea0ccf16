/**
 * `sim_machine_*`: the speed and memory use of the simulator running Swarm's own state machines, with 10,000 nodes and
 * one job per second. Speed is in events (messages, timers, journal writes, reports) per CPU second, counting all
 * threads, including V8's garbage collector.
 * Every provider meets every job's requirements. Five events in six are gossiped offers arriving at a provider. Only
 * one provider in 156 bids, and the others need no state transition. Half of the time goes to providers that bid and
 * run jobs. Each run uses a separate process, so that runs do not affect each other's memory.
 */
import { execFile } from 'node:child_process'
import { promisify } from 'node:util'
import { MachinesPart } from '../../../testnet/sim/machines/part.ts'
import { Run } from '../../../testnet/sim/run.ts'
import { type NodeClass, UNCONSTRAINED_NODE, type Scenario } from '../../../testnet/sim/scenario/scenario.ts'
import { type Bench, median } from '../bench.ts'
import { loopsPerSecond } from './loop.ts'

const NODES = 10_000
const REQUESTERS = 100
const RUNS = 3
const WARM_MS = 10_000
const MEASURED_MS = 20_000
/** The number of measured seeds. */
const SEEDS = 8
/** The number of warm-up seeds, during which V8 spends a third of the time compiling. */
const WARM_UP_SEEDS = 3

const A100 = { model: 'A100', vramMib: 40_960, units: 1, microPerGpuHour: 1_000_000 }

/** @param everyMs mean time between two jobs; 0 for no jobs */
function scenario(everyMs: number): Scenario {
  const population: NodeClass[] = [
    { name: 'provider', count: NODES - REQUESTERS, gpu: A100, ...UNCONSTRAINED_NODE },
    { name: 'requester', count: REQUESTERS, ...UNCONSTRAINED_NODE }
  ]
  return {
    name: 'bench',
    level: 'S',
    seed: 1,
    phases: { initMs: 0, transitionMs: 0, measureMs: 86_400_000 },
    population,
    churn: [],
    network: { latency: { type: 'regions8', jitter: 0.1 }, loss: 0 },
    protocol: { kad: {}, gossip: {} },
    workload: {
      jobs: {
        everyMs,
        nodes: { least: 4, most: 8 },
        durationMs: { meanMs: 1_200_000, shape: 'exponential' },
        minNodesPart: 0.5,
        checkpointEveryMs: 300_000,
        checkpointMs: 5_000,
        restoreMs: 10_000
      }
    },
    faults: [],
    adversaries: [],
    modules: {}
  }
}

/** The result of one process. */
interface RunResult {
  eventsPerS: number
  /** `eventsPerS` divided by the speed of the reference loop, which measures the machine's speed. */
  overLoop: number
  transitionsPerS: number
  idleBytes: number
  /** Heap bytes per active state machine. */
  machineBytes: number
  violations: number
}

function heapBytes(): number {
  globalThis.gc?.()
  const { heapUsed, arrayBuffers } = process.memoryUsage()
  return heapUsed + arrayBuffers
}

function measure(): RunResult {
  const initialHeap = heapBytes()
  const idle = new Run(scenario(0), 1, { parts: [new MachinesPart()] })
  idle.advance(1_000)
  const idleBytes = (heapBytes() - initialHeap) / NODES
  const rates: number[] = []
  const totals = { events: 0, transitions: 0, cpuUs: 0, violations: 0 }
  let machineBytes = 0
  for (let seed = 1; seed <= WARM_UP_SEEDS + SEEDS; seed++) {
    const stateMachines = new MachinesPart()
    const run = new Run(scenario(1_000), seed, { parts: [stateMachines] })
    // Memory is measured for the first seed only, because that needs a full garbage collection, after which V8
    // recompiles.
    const seedStartHeap = seed === 1 ? heapBytes() : 0
    run.advance(WARM_MS)
    const events = run.events
    const transitions = stateMachines.transitions
    // The reference loop runs between the seeds, so that a busy machine slows down both.
    const rate = loopsPerSecond()
    const cpu = process.cpuUsage()
    run.advance(WARM_MS + MEASURED_MS)
    const { user, system } = process.cpuUsage(cpu)
    if (seed > WARM_UP_SEEDS) {
      rates.push(rate)
      totals.events += run.events - events
      totals.transitions += stateMachines.transitions - transitions
      totals.cpuUs += user + system
    }
    if (seed === 1) machineBytes = (heapBytes() - seedStartHeap) / Math.max(1, stateMachines.machines)
    totals.violations += run.finish().violations.length
  }
  const seconds = totals.cpuUs / 1e6
  const eventsPerS = totals.events / seconds
  return {
    eventsPerS,
    overLoop: eventsPerS / median(rates),
    transitionsPerS: totals.transitions / seconds,
    idleBytes,
    machineBytes,
    violations: totals.violations
  }
}

export const bench: Bench = {
  measurements: [
    { name: 'sim_machine_events_per_s', unit: '1/s', goal: 500_000, better: 'more' },
    { name: 'sim_machine_events_per_reference', unit: '1', goal: 0.005, better: 'more' },
    { name: 'sim_machine_idle_bytes_per_node', unit: 'B', goal: 3_000, better: 'less' }
  ],
  run: async (report) => {
    const results: RunResult[] = []
    for (let run = 1; run <= RUNS; run++) {
      const args = ['--expose-gc', import.meta.filename]
      const { stdout } = await promisify(execFile)(process.execPath, args)
      const result = JSON.parse(stdout) as RunResult
      if (result.violations > 0) throw new Error(`${result.violations} invariant violations`)
      results.push(result)
      report(
        `run ${run} of ${RUNS}: ${Math.round(result.eventsPerS)} events/s, ${Math.round(result.transitionsPerS)} transitions/s; ` +
          `${Math.round(result.idleBytes)} B an idle node, ${Math.round(result.machineBytes)} B a machine that bids`
      )
    }
    return {
      sim_machine_events_per_s: results.map(({ eventsPerS }) => eventsPerS),
      sim_machine_events_per_reference: results.map(({ overLoop }) => overLoop),
      sim_machine_idle_bytes_per_node: results.map(({ idleBytes }) => idleBytes)
    }
  }
}

if (import.meta.main) console.log(JSON.stringify(measure()))
