/**
 * `r_idle_60_*`: the speed of real libp2p in virtual time, as virtual time divided by CPU time, for 60 idle nodes of
 * this project on one topic. `r_idle_60_speed` is without the pings that nodes send over each connection every 30 s,
 * since the virtual wire reports lost peers itself. `r_idle_60_pings_speed` is with them, from about 3,500 ends of
 * connections. The goal of the ratio to the reference loop means ten times real time on a core that does 80 million
 * steps of the loop in a second.
 */
import { calibrationScenario } from '../../../testnet/virtual/calibration-scenario.ts'
import { runVirtual } from '../../../testnet/virtual/run.ts'
import type { Bench } from '../bench.ts'
import { loopsPerSecond } from './loop.ts'

const NODES = 60
const PHASES = { initMs: 20_000, transitionMs: 10_000, measureMs: 60_000 }
/** An interval that is longer than the run. */
const NO_PINGS_MS = 1e9

interface Speed {
  /** Virtual time divided by CPU time, after the start. */
  speed: number
  /** CPU time of the start, in seconds. */
  startS: number
}

async function measure(pings: boolean): Promise<Speed> {
  const scenario = { ...calibrationScenario(NODES, PHASES), workload: {} }
  const began = PHASES.initMs + PHASES.transitionMs
  const at = { begin: 0, end: 0 }
  await runVirtual(scenario, 1, {
    ...(pings ? {} : { numbers: { pingIntervalMs: NO_PINGS_MS } }),
    onProgress: (nowMs, _, cpuMs) => {
      if (nowMs <= began) at.begin = cpuMs
      at.end = cpuMs
    }
  })
  return { speed: PHASES.measureMs / (at.end - at.begin), startS: at.begin / 1000 }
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
