/**
 * `start_ready_ms`: the time until `swarm start` reports that the node is ready, with a warm compile cache and an
 * existing data directory.
 */
import type { Bench } from '../bench.ts'
import { tempFolders, startNode } from '../node-process.ts'

const RUNS = 9

export const bench: Bench = {
  measurements: [{ name: 'start_ready_ms', unit: 'ms', goal: 1000, better: 'less' }],
  run: async (report) => {
    const { folder, remove } = tempFolders()
    const runs: number[] = []
    try {
      for (let run = 0; run <= RUNS; run++) {
        const node = await startNode({ dataDir: folder('node') })
        await node.stop()
        // Discard the first start, which fills the cache and creates the directory.
        if (run > 0) runs.push(node.readyMs)
        report(`${run === 0 ? 'warm-up' : `run ${run} of ${RUNS}`}: ${Math.round(node.readyMs)} ms`)
      }
    } finally {
      remove()
    }
    return { start_ready_ms: runs }
  }
}
