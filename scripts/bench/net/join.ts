/**
 * How a node gets into its network: through a list that is mostly junk, and after a month away; what a newcomer costs the node
 * that lets it in, and what an idle node spends on looking for more peers. All nodes are in a network namespace of their own,
 * with public addresses in different parts of the internet.
 */
import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { fileURLToPath } from 'node:url'
import { whyNot } from '../../../node/machine/privileged/_lab.ts'
import type { Bench } from '../bench.ts'
import type { JoinReply, JoinTask } from './join-lab.ts'

const LAB = fileURLToPath(new URL('./join-lab.ts', import.meta.url))

async function runLab(task: JoinTask, report: (line: string) => void): Promise<Record<string, number[]>> {
  const child: ChildProcess = spawn('unshare', ['--net', process.execPath, LAB, task], {
    stdio: ['ignore', 'inherit', 'inherit', 'ipc']
  })
  const ended = once(child, 'exit')
  const taken: Record<string, number[]> = {}
  child.on('message', ({ name, value, line }: JoinReply) => {
    taken[name] = [...(taken[name] ?? []), value]
    report(line)
  })
  const [code] = (await ended) as [number | null]
  if (code !== 0) throw new Error(`the nodes exited with code ${code}`)
  return taken
}

const most = (runs: number[]): number => Math.max(...runs)
/** What nodes do now and then falls into one round or the other. */
const mean = (runs: number[]): number => runs.reduce((sum, run) => sum + run, 0) / runs.length
const missing = async (): Promise<string | undefined> => (await whyNot()) || undefined

/** 20 newcomers with 100 addresses each: 60 silent, 15 closed, 10 mute, 5 of another network and 10 of members. */
export const junkBench: Bench = {
  measurements: [
    { name: 'join_first_link_s', unit: 's', goal: 3, better: 'less', pick: most },
    { name: 'join_third_link_s', unit: 's', goal: 8, better: 'less', pick: most }
  ],
  missing,
  run: async (report) => await runLab('junk', report)
}

/** 10 nodes that were off for 30 days. Half of the 64 peers that they remember have gone. */
export const monthBench: Bench = {
  measurements: [{ name: 'join_after_month_s', unit: 's', goal: 3, better: 'less', pick: most }],
  missing,
  run: async (report) => await runLab('month', report)
}

/** Five times ten newcomers at a node that has room for 40, most of which is taken. */
export const admissionBench: Bench = {
  measurements: [
    { name: 'join_door_cpu_ms', unit: 'ms', goal: 40, better: 'less', pick: mean },
    { name: 'join_door_outside', unit: '', goal: 0, better: 'less', pick: most }
  ],
  missing,
  run: async (report) => await runLab('admission', report)
}

/** A node with 3 peers that looks for more among 500 that have gone, and one that looks for none. */
export const idleBench: Bench = {
  measurements: [{ name: 'join_idle_cpu_pct', unit: '%', goal: 0.1, better: 'less', pick: mean }],
  missing,
  run: async (report) => await runLab('idle', report)
}
