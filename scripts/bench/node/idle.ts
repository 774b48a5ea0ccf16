/** `idle_rss_mib`, `idle_cpu_pct`: memory and CPU time of an idle node with 20 peers, each in a process of its own. */
import { readFileSync } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'
import { answer, apiClient } from '../../../node/app/http/client.ts'
import { socketPath } from '../../../node/app/http/socket.ts'
import type { Bench } from '../bench.ts'
import { type NodeProcess, tempFolders, startNode } from '../node-process.ts'

const PEERS = 20
/** So long the peers have to fill their routing tables before anything is measured. */
const SETTLE_MS = 60_000
/** Four minutes have pings, repairs of the advert, and a collection of garbage. */
const WINDOWS = 24
const WINDOW_MS = 10_000
const JOIN_MS = 120_000
/** Linux counts CPU time of processes in hundredths of a second (USER_HZ) on every architecture that Node runs on. */
const TICKS_PER_SECOND = 100

/** What a process has taken of the cores since it began. */
export function cpuMs(pid: number): number {
  return usage(pid).cpuMs
}

/** Resident memory and total CPU time of a process. */
function usage(pid: number): { rssMib: number; cpuMs: number } {
  const rssKib = Number(/^VmRSS:\s+(\d+)/m.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))?.[1])
  const fields = readFileSync(`/proc/${pid}/stat`, 'utf8')
    .replace(/^.*\) /s, '')
    .split(' ')
  return { rssMib: rssKib / 1024, cpuMs: ((Number(fields[11]) + Number(fields[12])) * 1000) / TICKS_PER_SECOND }
}

/** Resolves once a node is connected to the one with this id. */
async function untilConnected(dataDir: string, id: string): Promise<void> {
  const deadline = performance.now() + JOIN_MS
  for (;;) {
    const { peers } = await answer(apiClient(socketPath(dataDir)).peers.$get({ query: {} }))
    if (peers.some(({ peer }) => peer === id)) return
    if (performance.now() > deadline) throw new Error(`a peer did not connect in ${JOIN_MS / 1000} s`)
    await sleep(500)
  }
}

export const bench: Bench = {
  measurements: [
    { name: 'idle_rss_mib', unit: 'MiB', goal: 130, better: 'less' },
    { name: 'idle_cpu_pct', unit: '%', goal: 1, better: 'less' }
  ],
  missing: () => (process.platform === 'linux' ? undefined : 'Linux (/proc)'),
  run: async (report) => {
    const { folder, remove } = tempFolders()
    const nodes: NodeProcess[] = []
    try {
      // The first start after a change of the code strips types, and what it loads for that stays in memory: 6 MiB.
      const first = await startNode({ dataDir: folder('measured') })
      const { peer, addrs } = await answer(apiClient(socketPath(folder('measured'))).status.$get())
      await first.stop()
      const [address = ''] = addrs
      const listen = address.replace(/\/p2p\/.*/, '')
      // Nobody asks it anything: its first answer makes it load the API.
      const measured = await startNode({ dataDir: folder('measured'), flags: ['--listen', listen] })
      nodes.push(measured)
      for (let at = 1; at <= PEERS; at++) {
        nodes.push(await startNode({ dataDir: folder(`peer-${at}`), flags: ['--no-offer', '--bootstrap', address] }))
      }
      for (let at = 1; at <= PEERS; at++) await untilConnected(folder(`peer-${at}`), peer)
      report(`${PEERS} peers connected`)
      return await measure(measured.child.pid ?? 0, report)
    } finally {
      await Promise.all(nodes.map((node) => node.stop()))
      remove()
    }
  }
}

/** Takes the memory at the end of each window, and the processor time of all of them: a median would leave out rare work. */
async function measure(pid: number, report: (line: string) => void): Promise<Record<string, number[]>> {
  await sleep(SETTLE_MS)
  const rss: number[] = []
  const before = cpuMs(pid)
  const started = performance.now()
  let pct = 0
  for (let window = 1; window <= WINDOWS; window++) {
    await sleep(WINDOW_MS)
    const now = usage(pid)
    rss.push(now.rssMib)
    pct = ((now.cpuMs - before) / (performance.now() - started)) * 100
    report(`window ${window} of ${WINDOWS}: ${now.rssMib.toFixed(1)} MiB, ${pct.toFixed(2)} % so far`)
  }
  return { idle_rss_mib: rss, idle_cpu_pct: [pct] }
}
