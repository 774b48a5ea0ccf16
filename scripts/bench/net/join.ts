/**
 * Benchmarks joining a network: through a bootstrap list of mostly bad addresses, and after a month offline. Also
 * measures the CPU cost of admitting a new node, and of peer discovery on an idle node. All nodes run in one isolated
 * network namespace, with public addresses in different subnets.
 */
import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { fileURLToPath } from 'node:url'
import { unavailableReason } from '../../../node/machine/privileged/_lab.ts'
import type { Bench } from '../bench.ts'
import type { JoinReply, JoinTask } from './join-lab.ts'

const LAB_SCRIPT = fileURLToPath(new URL('./join-lab.ts', import.meta.url))

async function runLab(task: JoinTask, report: (line: string) => void): Promise<Record<string, number[]>> {
  const child: ChildProcess = spawn('unshare', ['--net', process.execPath, LAB_SCRIPT, task], {
    stdio: ['ignore', 'inherit', 'inherit', 'ipc']
  })
  const ended = once(child, 'exit')
  const runsByName: Record<string, number[]> = {}
  child.on('message', ({ name, value, line }: JoinReply) => {
    runsByName[name] = [...(runsByName[name] ?? []), value]
    report(line)
  })
  const [code] = (await ended) as [number | null]
  if (code !== 0) throw new Error(`the nodes exited with code ${code}`)
  return runsByName
}

const max = (runs: number[]): number => Math.max(...runs)
/** Used instead of the median, because periodic background work occurs in only some rounds. */
const mean = (runs: number[]): number => runs.reduce((sum, run) => sum + run, 0) / runs.length
const missing = async (): Promise<string | undefined> => (await unavailableReason()) || undefined

/**
 * 20 new nodes get 100 addresses each: 60 drop packets, 15 refuse connections, 10 accept but never respond, 5 belong to
 * another network and 10 to this one.
 */
export const junkBench: Bench = {
  measurements: [
    { name: 'join_first_link_s', unit: 's', goal: 3, better: 'less', pick: max },
    { name: 'join_third_link_s', unit: 's', goal: 8, better: 'less', pick: max }
  ],
  missing,
  run: async (report) => await runLab('junk', report)
}

/** 10 nodes rejoin after 30 days offline. Half of their 64 stored peers no longer exist. */
export const monthBench: Bench = {
  measurements: [{ name: 'join_after_month_s', unit: 's', goal: 3, better: 'less', pick: max }],
  missing,
  run: async (report) => await runLab('month', report)
}

/**
 * Five rounds of ten new nodes join through a node with a limit of 40 connections, most of them in use.
 * `join_door_cpu_ms` is that node's CPU time per new node, and `join_door_outside` counts the new nodes that remain
 * unconnected.
 */
export const admissionBench: Bench = {
  measurements: [
    { name: 'join_door_cpu_ms', unit: 'ms', goal: 40, better: 'less', pick: mean },
    { name: 'join_door_outside', unit: '', goal: 0, better: 'less', pick: max }
  ],
  missing,
  run: async (report) => await runLab('admission', report)
}

/** Compares a node that has 3 peers and searches for more among 500 dead ones with a node that does not search. */
export const idleBench: Bench = {
  measurements: [{ name: 'join_idle_cpu_pct', unit: '%', goal: 0.1, better: 'less', pick: mean }],
  missing,
  run: async (report) => await runLab('idle', report)
}
