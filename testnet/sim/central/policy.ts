/** The decisions of two central schedulers: first in, first out, and EASY backfilling (Lifka, 1995). */

export interface Demand {
  nodes: number
  /** On each node. */
  gpus: number
  /** How long the scheduler expects the job to run. */
  estimateMs: number
}

export interface Allocation {
  members: number[]
  gpus: number
  expectedEndMs: number
}

export interface Cluster {
  nowMs: number
  /** The free GPUs of each node. An offline node has none. */
  free: readonly number[]
  running: readonly Allocation[]
}

/**
 * The jobs of the queue that start now. Both policies start jobs in order until one does not fit. EASY then also starts
 * later jobs that cannot delay that one.
 */
export function jobsToStart<D extends Demand>(
  policy: 'fifo' | 'easy',
  queue: readonly D[],
  { nowMs, running, ...cluster }: Cluster
): Map<D, Allocation> {
  const free = [...cluster.free]
  const started = new Map<D, Allocation>()
  let reservation: Reservation | undefined
  for (const job of queue) {
    const expectedEndMs = nowMs + job.estimateMs
    const overlapped = reservation !== undefined && expectedEndMs > reservation.atMs ? reservation : undefined
    // The fullest nodes come first, which keeps whole machines free for large jobs.
    const fitting = nodesWith(free, job.gpus).sort((a, b) => (free[a] as number) - (free[b] as number))
    const members = (overlapped === undefined ? fitting : spareNodes(overlapped, fitting, job)).slice(0, job.nodes)
    if (members.length === job.nodes) {
      started.set(job, { members, gpus: job.gpus, expectedEndMs })
      addGpus(free, members, -job.gpus)
      if (overlapped !== undefined) addGpus(overlapped.free, members, -job.gpus)
    } else if (policy === 'fifo') break
    else reservation ??= reserve(job, { nowMs, free, running: [...running, ...started.values()] })
  }
  return started
}

/** When the first blocked job can start, and the GPUs that are free then. */
interface Reservation {
  job: Demand
  atMs: number
  free: number[]
}

/** Undefined if the online nodes are too few for the job. */
function reserve(job: Demand, cluster: Cluster): Reservation | undefined {
  const free = [...cluster.free]
  const byEnd = Map.groupBy(cluster.running, ({ expectedEndMs }) => Math.max(cluster.nowMs, expectedEndMs))
  for (const [atMs, ending] of [...byEnd].sort(([a], [b]) => a - b)) {
    for (const { members, gpus } of ending) addGpus(free, members, gpus)
    if (nodesWith(free, job.gpus).length >= job.nodes) return { job, atMs, free }
  }
  return undefined
}

/** The candidates on which `other` may still run when the reserved job starts. */
function spareNodes({ job, free }: Reservation, candidates: readonly number[], other: Demand): number[] {
  const wouldBlock = (node: number): boolean =>
    (free[node] as number) >= job.gpus && (free[node] as number) - other.gpus < job.gpus
  const surplus = nodesWith(free, job.gpus).length - job.nodes
  return [...candidates.filter((node) => !wouldBlock(node)), ...candidates.filter(wouldBlock).slice(0, surplus)]
}

export function nodesWith(gpusByNode: readonly number[], gpus: number): number[] {
  return [...gpusByNode.keys()].filter((node) => (gpusByNode[node] as number) >= gpus)
}

export function addGpus(gpusByNode: number[], nodes: readonly number[], gpus: number): void {
  for (const node of nodes) gpusByNode[node] = (gpusByNode[node] as number) + gpus
}
