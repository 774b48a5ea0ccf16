/**
 * `sim_machine_*`: speed and memory of the simulator with Swarm's own state machines, for 10,000 nodes and a job each
 * second. The speed is in events (messages, timers, journal writes, reports) for each second of CPU time, in which all
 * threads count, also V8's garbage collector. Every provider fits every job. Five events in six are an offer that
 * reaches a provider by gossip. Only one provider in 156 answers it, and the others need no transition of their state
 * machine. Half of the time goes to providers that bid and work. Each run has a process of its own, so that runs do not
 * affect each other's memory.
 */
import { execFile } from 'node:child_process'
import { promisify } from 'node:util'
import { MachinesPart } from '../../../testnet/sim/machines/part.ts'
import { Run } from '../../../testnet/sim/run.ts'
import { type NodeClass, PLAIN_PLACE, type Scenario } from '../../../testnet/sim/scenario/scenario.ts'
import { type Bench, median } from '../bench.ts'
import { loopsPerSecond } from './loop.ts'

const NODES = 10_000
const REQUESTERS = 100
const RUNS = 3
const WARM_MS = 10_000
const MEASURED_MS = 20_000
/** Seeds that count. */
const SEEDS = 8
/** Seeds before those, in which V8 spends a third of the time on compiling. */
const COMPILING = 3

const A100 = { model: 'A100', vramMib: 40_960, units: 1, microPerGpuHour: 1_000_000 }

/** @param everyMs mean time between two jobs; 0 for no jobs */
function scenario(everyMs: number): Scenario {
  const population: NodeClass[] = [
    { name: 'provider', count: NODES - REQUESTERS, gpu: A100, ...PLAIN_PLACE },
    { name: 'requester', count: REQUESTERS, ...PLAIN_PLACE }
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
interface Found {
  eventsPerS: number
  overLoop: number
  transitionsPerS: number
  idleBytes: number
  machineBytes: number
  violations: number
}

function heap(): number {
  globalThis.gc?.()
  const { heapUsed, arrayBuffers } = process.memoryUsage()
  return heapUsed + arrayBuffers
}

function measure(): Found {
  const before = heap()
  const idle = new Run(scenario(0), 1, { parts: [new MachinesPart()] })
  idle.advance(1_000)
  const idleBytes = (heap() - before) / NODES
  const rates: number[] = []
  const counted = { events: 0, transitions: 0, cpuUs: 0, violations: 0 }
  let machineBytes = 0
  for (let seed = 1; seed <= COMPILING + SEEDS; seed++) {
    const part = new MachinesPart()
    const run = new Run(scenario(1_000), seed, { parts: [part] })
    // Memory is measured for the first seed only, because that needs a full garbage collection, after which V8 compiles
    // again.
    const began = seed === 1 ? heap() : 0
    run.advance(WARM_MS)
    const events = run.events
    const transitions = part.transitions
    // The reference loop runs between the seeds, so that a busy machine slows down both.
    const rate = loopsPerSecond()
    const cpu = process.cpuUsage()
    run.advance(WARM_MS + MEASURED_MS)
    const { user, system } = process.cpuUsage(cpu)
    if (seed > COMPILING) {
      rates.push(rate)
      counted.events += run.events - events
      counted.transitions += part.transitions - transitions
      counted.cpuUs += user + system
    }
    if (seed === 1) machineBytes = (heap() - began) / Math.max(1, part.machines)
    counted.violations += run.finish().violations.length
  }
  const seconds = counted.cpuUs / 1e6
  const eventsPerS = counted.events / seconds
  return {
    eventsPerS,
    overLoop: eventsPerS / median(rates),
    transitionsPerS: counted.transitions / seconds,
    idleBytes,
    machineBytes,
    violations: counted.violations
  }
}

export const bench: Bench = {
  measurements: [
    { name: 'sim_machine_events_per_s', unit: '1/s', goal: 500_000, better: 'more' },
    { name: 'sim_machine_events_per_reference', unit: '1', goal: 0.005, better: 'more' },
    { name: 'sim_machine_idle_bytes_per_node', unit: 'B', goal: 3_000, better: 'less' }
  ],
  run: async (report) => {
    const found: Found[] = []
    for (let run = 1; run <= RUNS; run++) {
      const args = ['--expose-gc', import.meta.filename]
      const { stdout } = await promisify(execFile)(process.execPath, args)
      const one = JSON.parse(stdout) as Found
      if (one.violations > 0) throw new Error(`${one.violations} invariant violations`)
      found.push(one)
      report(
        `run ${run} of ${RUNS}: ${Math.round(one.eventsPerS)} events/s, ${Math.round(one.transitionsPerS)} transitions/s; ` +
          `${Math.round(one.idleBytes)} B an idle node, ${Math.round(one.machineBytes)} B a machine that bids`
      )
    }
    return {
      sim_machine_events_per_s: found.map(({ eventsPerS }) => eventsPerS),
      sim_machine_events_per_reference: found.map(({ overLoop }) => overLoop),
      sim_machine_idle_bytes_per_node: found.map(({ idleBytes }) => idleBytes)
    }
  }
}

if (import.meta.main) console.log(JSON.stringify(measure()))
