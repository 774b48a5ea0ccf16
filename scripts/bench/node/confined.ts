/** What confinement costs. A confined node and one that keeps root run side by side, and take turns at jobs. */
import { mkdirSync, readFileSync } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'
import { execa } from 'execa'
import { whyNot } from '../../../node/machine/privileged/_lab.ts'
import { childrenOf } from '../../../node/machine/privileged/host/process-table.ts'
import { testnetEnvironment } from '../../../testnet/local/process.ts'
import { type Bench, medianInterval } from '../bench.ts'
import { SWARM, tempFolders } from '../node-process.ts'

const PAIRS = 20
/** A node returns the memory of its start within this time. */
const SETTLE_MS = 60_000
const SAMPLES = 5
/** A person's pause, in which the node prepares for its next job. */
const PAUSE_MS = 2000
const START = [
  ...['start', '--detach', '--json', '--listen', '/ip4/127.0.0.1/tcp/0', '--profile', 'testnet'],
  ...['--no-mdns', '--no-map-ports', '--no-public-dht', '--cpus', '2', '--memory-mib', '3000']
]
const JOB = ['run', '-y', '--', 'python', '-c', 'import time; print("at", time.time_ns() // 10**6)']

export const bench: Bench = {
  figures: [
    { name: 'confined_idle_more_mib', unit: 'MiB', goal: 60, better: 'less' },
    { name: 'confined_start_over_root', unit: 'ratio', goal: 1.05, better: 'less' }
  ],
  missing: async () => (await whyNot()) || undefined,
  run: async (report) => {
    await using cleanup = new AsyncDisposableStack()
    const { folder } = cleanup.adopt(tempFolders(), ({ remove }) => remove())
    const root = await startSide(folder('root'), [], cleanup)
    const confined = await startSide(folder('confined'), ['--confine'], cleanup)
    await sleep(SETTLE_MS)
    const more: number[] = []
    for (let sample = 0; sample < SAMPLES; sample++) {
      await sleep(PAUSE_MS)
      const [rootMib, confinedMib] = [treeMib(root.pid), treeMib(confined.pid)]
      report(`root ${rootMib.toFixed(1)} MiB, confined ${confinedMib.toFixed(1)} MiB`)
      more.push(confinedMib - rootMib)
    }
    const ratios: number[] = []
    // The first pair warms up.
    for (let pair = 0; pair <= PAIRS; pair++) {
      const [rootMs = NaN, confinedMs = NaN] =
        pair % 2 === 0
          ? [await root.startMs(), await confined.startMs()]
          : [await confined.startMs(), await root.startMs()].reverse()
      report(`root ${rootMs} ms, confined ${confinedMs} ms`)
      if (pair > 0) ratios.push(confinedMs / rootMs)
    }
    report(
      `95 % interval: ${medianInterval(ratios)
        .map((end) => end.toFixed(2))
        .join(' to ')}`
    )
    return { confined_idle_more_mib: more, confined_start_over_root: ratios }
  }
}

interface Side {
  pid: number
  /** From typing `swarm run` to the program's first statement. */
  startMs: () => Promise<number>
}

async function startSide(dataDir: string, flags: string[], cleanup: AsyncDisposableStack): Promise<Side> {
  const cwd = `${dataDir}-project`
  mkdirSync(cwd)
  const options = { cwd, env: testnetEnvironment({ SWARM_DATA_DIR: dataDir }), extendEnv: false, timeout: 120_000 }
  const swarm = async (...args: string[]) => (await execa(SWARM, args, { ...options, stdin: 'ignore' })).stdout
  // The first start after a change of the code compiles it, which takes more memory.
  await swarm(...START, ...flags)
  await swarm('stop')
  const { pid } = JSON.parse(await swarm(...START, ...flags)) as { pid: number }
  cleanup.defer(async () => void (await swarm('stop', '--force')))
  const startMs = async (): Promise<number> => {
    await sleep(PAUSE_MS)
    const typedAt = Date.now()
    const output = await swarm(...JOB)
    const startedAt = /\bat (\d+)$/m.exec(output)?.[1]
    if (startedAt === undefined) throw new Error(`the script printed: ${output}`)
    return Number(startedAt) - typedAt
  }
  return { pid, startMs }
}

/** The resident memory of a process and its descendants. Pages that they share, such as Node.js itself, count for each. */
function treeMib(pid: number): number {
  const own = Number(/^VmRSS:\s+(\d+)/m.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))?.[1] ?? 0) / 1024
  return childrenOf(pid).reduce((sum, child) => sum + treeMib(child.pid), own)
}
