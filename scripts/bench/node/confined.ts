/**
 * Measures the overhead of confinement (a node that drops root privileges). A confined provider and one that keeps root
 * run side by side, and get jobs alternately.
 */
import { mkdirSync } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'
import { execa } from 'execa'
import { unavailableReason } from '../../../node/machine/privileged/_lab.ts'
import { childrenOf } from '../../../node/machine/privileged/host/process-table.ts'
import { readText } from '../../../node/machine/privileged/host/read.ts'
import type { NodePlan } from '../../../testnet/local/plan.ts'
import { SWARM, testnetEnvironment } from '../../../testnet/local/process.ts'
import { waitForProviders } from '../../../testnet/local/providers.ts'
import { Testnet } from '../../../testnet/local/testnet.ts'
import { type Bench, medianInterval } from '../bench.ts'
import { tempFolders } from '../node-process.ts'

const PAIRS = 12
/** A node frees its startup memory within this time. */
const SETTLE_MS = 60_000
const SAMPLES = 5
/** Simulates a user's pause between commands, during which the node prepares for its next job. */
const PAUSE_MS = 2000
const TIMEOUT_MS = 120_000
const PROGRAM = ['python', '-c', 'import time; print("at", time.time_ns() // 10**6)']

type Report = (line: string) => void

export const bench: Bench = {
  measurements: [
    { name: 'confined_idle_more_mib', unit: 'MiB', goal: 60, better: 'less' },
    // Another node submits the job.
    { name: 'confined_start_over_root', unit: 'ratio', goal: 1.05, better: 'less' },
    // The provider's owner submits the job, so the command must also grant the node access to directories.
    { name: 'confined_own_start_over_root', unit: 'ratio', goal: 1.05, better: 'less' }
  ],
  missing: async () => (await unavailableReason()) || undefined,
  run: async (report) => {
    await using cleanup = new AsyncDisposableStack()
    const { folder } = cleanup.adopt(tempFolders(), ({ remove }) => remove())
    const cwd = folder('project')
    mkdirSync(cwd)
    const testnet = await Testnet.up({
      dir: folder('net'),
      providers: 2,
      requesters: 1,
      seed: 1,
      isTemporary: true,
      cpus: 2,
      memoryMib: 3000,
      env: (index) => ({ SWARM_CONFINE: String(index === 1) })
    })
    cleanup.defer(() => testnet.down())
    // Restart the nodes, because the first start after a code change compiles the code, which uses more memory.
    for (const node of testnet.nodes) await testnet.stop(node)
    const peers: string[] = []
    for (const node of testnet.nodes) peers.push((await testnet.start(node)).peer)
    const root = testnet.node(0)
    const confined = testnet.node(1)
    const requester = testnet.node(2)
    await waitForProviders(testnet, [requester], TIMEOUT_MS)
    const job = (from: NodePlan, to: NodePlan) => () => timeJobStartMs(from, peers[to.index] ?? '', cwd)
    return {
      confined_idle_more_mib: await extraMemoryMib(testnet.pid(root), testnet.pid(confined), report),
      confined_start_over_root: await measureStartRatios(job(requester, root), job(requester, confined), report),
      confined_own_start_over_root: await measureStartRatios(job(root, root), job(confined, confined), report)
    }
  }
}

async function extraMemoryMib(root: number, confined: number, report: Report): Promise<number[]> {
  await sleep(SETTLE_MS)
  const differencesMib: number[] = []
  for (let sample = 0; sample < SAMPLES; sample++) {
    await sleep(PAUSE_MS)
    const rootMib = treeMib(root)
    const confinedMib = treeMib(confined)
    report(`root ${rootMib.toFixed(1)} MiB, confined ${confinedMib.toFixed(1)} MiB`)
    differencesMib.push(confinedMib - rootMib)
  }
  return differencesMib
}

/**
 * The resident memory of a process and its descendants. Shared pages, such as the Node.js binary, count once per
 * process.
 */
function treeMib(pid: number): number {
  const selfMib = Number(/^VmRSS:\s+(\d+)/m.exec(readText(`/proc/${pid}/status`))?.[1] ?? 0) / 1024
  return childrenOf(pid).reduce((sum, child) => sum + treeMib(child.pid), selfMib)
}

async function measureStartRatios(
  root: () => Promise<number>,
  confined: () => Promise<number>,
  report: Report
): Promise<number[]> {
  const startRatios: number[] = []
  // The first pair warms up.
  for (let pair = 0; pair <= PAIRS; pair++) {
    const [rootMs = NaN, confinedMs = NaN] =
      pair % 2 === 0 ? [await root(), await confined()] : [await confined(), await root()].reverse()
    report(`root ${rootMs} ms, confined ${confinedMs} ms`)
    if (pair > 0) startRatios.push(confinedMs / rootMs)
  }
  const [low, high] = medianInterval(startRatios)
  report(`95 % interval: ${low.toFixed(2)} to ${high.toFixed(2)}`)
  return startRatios
}

/** The time from launching `swarm run` to the program's first statement. */
async function timeJobStartMs(from: NodePlan, provider: string, cwd: string): Promise<number> {
  await sleep(PAUSE_MS)
  const args = ['run', '-y', '--only', provider, '--wait', '1m', '--', ...PROGRAM]
  const options = { cwd, env: testnetEnvironment(from.env), extendEnv: false, timeout: TIMEOUT_MS }
  const launchedAt = Date.now()
  const { stdout } = await execa(SWARM, args, { ...options, stdin: 'ignore' })
  const startedAt = /\bat (\d+)$/m.exec(stdout)?.[1]
  if (startedAt === undefined) throw new Error(`the script printed: ${stdout}`)
  return Number(startedAt) - launchedAt
}
