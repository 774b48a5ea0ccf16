/**
 * Runs 10,000 pieces that sleep for 100 ms on ten real providers. Measures lease utilization, and the requester's CPU
 * time per piece, excluding the fixed cost of the leases. The program reports each piece's start and end time itself,
 * which works because all processes share one clock.
 */
import { join } from 'node:path'
import { writeFileSync } from 'node:fs'
import { execa } from 'execa'
import { unavailableReason } from '../../../node/machine/privileged/_lab.ts'
import { cliMain, inNamespace, testnetEnvironment } from '../../../testnet/local/process.ts'
import type { Bench } from '../bench.ts'
import { startBenchTestnet } from '../bench-testnet.ts'
import { cpuMs } from '../node/idle.ts'

const UTILIZATION_METRIC = 'map_busy_share'
const CPU_METRIC = 'map_piece_cpu_ms'
const PROVIDERS = 10
const PIECES = 10_000
/** The size of a second map, used to subtract the cost of the leases, which does not depend on the number of pieces. */
const FEW_PIECES = 2_000
const PROGRAM = `
import time, uuid
import swarm
worker = uuid.uuid4().hex
for piece in swarm.pieces():
    began = time.time()
    time.sleep(0.1)
    piece.done([worker, began, time.time()])
`

type Piece = [worker: string, beganS: number, endedS: number]

/** The fraction of leased time spent running pieces. A lease counts from its first piece until the map ends. */
function leaseUtilization(pieces: readonly Piece[]): number {
  const firstStartByWorker = new Map<string, number>()
  for (const [worker, beganS] of pieces)
    firstStartByWorker.set(worker, Math.min(beganS, firstStartByWorker.get(worker) ?? Infinity))
  const endS = Math.max(...pieces.map(([, , endedS]) => endedS))
  const leasedS = [...firstStartByWorker.values()].reduce((sum, beganS) => sum + endS - beganS, 0)
  return pieces.reduce((sum, [, beganS, endedS]) => sum + endedS - beganS, 0) / leasedS
}

export const bench: Bench = {
  measurements: [
    { name: UTILIZATION_METRIC, unit: '', goal: 0.9, better: 'more' },
    { name: CPU_METRIC, unit: 'ms', goal: 1, better: 'less' }
  ],
  missing: async () => (await unavailableReason()) || undefined,
  async run(report) {
    const { testnet, requester, folder, down } = await startBenchTestnet({
      providers: PROVIDERS,
      cpus: 1,
      memoryMib: 512
    })
    try {
      writeFileSync(join(folder, 'nap.py'), PROGRAM)
      const pid = testnet.pid(requester)
      // Runs a map of `count` pieces. `tookMs` is the requester's CPU time.
      const run = async (count: number): Promise<{ tookMs: number; pieces: Piece[] }> => {
        const needs = ['--cpus', '1', '--memory', '200MB', '--name', `naps-${count}`]
        const map = ['map', `1..${count}`, ...needs, '--output', join(folder, String(count)), '--', 'python', 'nap.py']
        const [file = '', ...args] = inNamespace(requester.namespace, [process.execPath, cliMain, ...map])
        const startCpuMs = cpuMs(pid)
        const env = testnetEnvironment(requester.env)
        const { stdout } = await execa(file, args, { cwd: folder, env, stdin: 'ignore' })
        const pieces = stdout.split('\n').map((line) => JSON.parse(line) as Piece)
        if (pieces.length !== count) throw new Error(`received ${pieces.length} of ${count} results`)
        report(`${new Set(pieces.map(([worker]) => worker)).size} leases processed ${count} pieces`)
        return { tookMs: cpuMs(pid) - startCpuMs, pieces }
      }
      const many = await run(PIECES)
      const few = await run(FEW_PIECES)
      return {
        [UTILIZATION_METRIC]: [leaseUtilization(many.pieces)],
        [CPU_METRIC]: [(many.tookMs - few.tookMs) / (PIECES - FEW_PIECES)]
      }
    } finally {
      await down()
    }
  }
}
