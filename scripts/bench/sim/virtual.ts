/**
 * `r_idle_60_*`: the speed of real libp2p in virtual time (virtual time divided by CPU time), for 60 idle Swarm nodes
 * on one topic. `r_idle_60_speed` disables the pings that nodes send on each connection every 30 s, since the virtual
 * transport reports lost peers itself. `r_idle_60_pings_speed` includes them, from about 3,500 connection endpoints.
 * `r_idle_60_speed_per_reference` is relative to a reference loop that measures the machine's speed. Its goal equals
 * ten times real time on a core that runs 80 million iterations of that loop per second.
 */
import { calibrationScenario } from '../../../testnet/virtual/calibration-scenario.ts'
import { runVirtual } from '../../../testnet/virtual/run.ts'
import type { Bench } from '../bench.ts'
import { loopsPerSecond } from './loop.ts'

const NODES = 60
const PHASES = { initMs: 20_000, transitionMs: 10_000, measureMs: 60_000 }
/** A ping interval longer than the run, which disables pings. */
const NO_PINGS_MS = 1e9

interface Speed {
  /** Virtual time divided by CPU time, after startup. */
  speed: number
  /** The CPU time of startup, in seconds. */
  startS: number
}

async function measure(hasPings: boolean): Promise<Speed> {
  const scenario = { ...calibrationScenario(NODES, PHASES), workload: {} }
  const measureFromMs = PHASES.initMs + PHASES.transitionMs
  const cpuMarksMs = { begin: 0, end: 0 }
  await runVirtual(scenario, 1, {
    ...(hasPings ? {} : { numbers: { pingIntervalMs: NO_PINGS_MS } }),
    onProgress: (nowMs, _, cpuMs) => {
      if (nowMs <= measureFromMs) cpuMarksMs.begin = cpuMs
      cpuMarksMs.end = cpuMs
    }
  })
  return { speed: PHASES.measureMs / (cpuMarksMs.end - cpuMarksMs.begin), startS: cpuMarksMs.begin / 1000 }
}

export const bench: Bench = {
  measurements: [
    { name: 'r_idle_60_speed', unit: 'x', goal: 10, better: 'more' },
    { name: 'r_idle_60_pings_speed', unit: 'x', goal: 3, better: 'more' },
    { name: 'r_idle_60_speed_per_reference', unit: '1e-9', goal: 125, better: 'more' },
    { name: 'r_start_60_cpu_s', unit: 's', goal: 60, better: 'less' }
  ],
  run: async (report) => {
    const loops = loopsPerSecond()
    const idle = await measure(false)
    report(`${NODES} idle nodes: ${idle.speed.toFixed(1)} times real time after ${idle.startS.toFixed(0)} s of startup`)
    const pinging = await measure(true)
    report(`${NODES} idle nodes with pings: ${pinging.speed.toFixed(1)} times real time`)
    return {
      r_idle_60_speed: [idle.speed],
      r_idle_60_pings_speed: [pinging.speed],
      r_idle_60_speed_per_reference: [(idle.speed / loops) * 1e9],
      r_start_60_cpu_s: [idle.startS]
    }
  }
}
