/** `idle_rss_mib`, `idle_cpu_pct`: memory and CPU time of an idle node with 20 peers, each in a process of its own. */
import { readFileSync } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'
import { responseJson, apiClient } from '../../../node/app/http/client.ts'
import { socketPath } from '../../../node/app/http/socket.ts'
import type { Bench } from '../bench.ts'
import { type NodeProcess, tempFolders, startNode } from '../node-process.ts'

const PEERS = 20
/** The time for the peers to fill their routing tables before measuring starts. */
const SETTLE_MS = 60_000
/**
 * Four minutes in total, enough to include pings, republishing of the node's advertisement, and a garbage collection.
 */
const WINDOWS = 24
const WINDOW_MS = 10_000
const JOIN_TIMEOUT_MS = 120_000
/** Linux counts CPU time of processes in hundredths of a second (USER_HZ) on every architecture that Node runs on. */
const TICKS_PER_SECOND = 100

/** A process's total CPU time since it started. */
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
  const deadline = performance.now() + JOIN_TIMEOUT_MS
  for (;;) {
    const { peers } = await responseJson(apiClient(socketPath(dataDir)).peers.$get({ query: {} }))
    if (peers.some(({ peer }) => peer === id)) return
    if (performance.now() > deadline) throw new Error(`a peer did not connect in ${JOIN_TIMEOUT_MS / 1000} s`)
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
      // Start the node once in advance. The first start after a code change strips types, and the type stripper stays
      // in memory (6 MiB).
      const first = await startNode({ dataDir: folder('measured') })
      const { peer, addrs } = await responseJson(apiClient(socketPath(folder('measured'))).status.$get())
      await first.stop()
      const [address = ''] = addrs
      const listen = address.replace(/\/p2p\/.*/, '')
      // Send this node no API requests, because the first one would make it load the API code.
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

/**
 * Samples memory at the end of each window. CPU usage is averaged over all windows, because a median would omit
 * infrequent work.
 */
async function measure(pid: number, report: (line: string) => void): Promise<Record<string, number[]>> {
  await sleep(SETTLE_MS)
  const rss: number[] = []
  const startCpuMs = cpuMs(pid)
  const started = performance.now()
  let pct = 0
  for (let window = 1; window <= WINDOWS; window++) {
    await sleep(WINDOW_MS)
    const now = usage(pid)
    rss.push(now.rssMib)
    pct = ((now.cpuMs - startCpuMs) / (performance.now() - started)) * 100
    report(`window ${window} of ${WINDOWS}: ${now.rssMib.toFixed(1)} MiB, ${pct.toFixed(2)} % so far`)
  }
  return { idle_rss_mib: rss, idle_cpu_pct: [pct] }
}
