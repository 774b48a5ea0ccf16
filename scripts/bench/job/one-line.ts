/**
 * The end-to-end time of a one-line script on the node's own machine, with default flags and with `--ray none`. Also
 * times `swarm status`.
 */
import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { execa } from 'execa'
import { unavailableReason } from '../../../node/machine/privileged/_lab.ts'
import { SWARM, testnetEnvironment } from '../../../testnet/local/process.ts'
import type { Bench } from '../bench.ts'
import { startNode, tempFolders } from '../node-process.ts'

const RUNS = 5
const STATUS_RUNS = 11
/** Simulates a user's pause between commands, during which the node prepares for its next job. */
const PAUSE_MS = 2000
const FLAGS_BY_MEASUREMENT = { one_line_s: [], one_line_without_ray_s: ['--ray', 'none'] }

export const bench: Bench = {
  measurements: [...Object.keys(FLAGS_BY_MEASUREMENT), 'status_s'].map((name) => ({ name, unit: 's', better: 'less' })),
  missing: async () => (await unavailableReason()) || undefined,
  run: async (report) => {
    await using cleanup = new AsyncDisposableStack()
    const { folder } = cleanup.adopt(tempFolders(), ({ remove }) => remove())
    const dataDir = folder('node')
    const cwd = folder('project')
    mkdirSync(cwd)
    writeFileSync(join(cwd, 'main.py'), 'print(6 * 7)\n')
    cleanup.defer((await startNode({ dataDir, flags: ['--cpus', '2', '--memory', '3000MiB'] })).stop)
    const options = { cwd, env: testnetEnvironment({ SWARM_DATA_DIR: dataDir }), extendEnv: false, timeout: 120_000 }
    const runs: Record<string, number[]> = {}
    // The first round warms up.
    for (let round = 0; round <= RUNS; round++)
      for (const [name, flags] of Object.entries(FLAGS_BY_MEASUREMENT)) {
        await sleep(PAUSE_MS)
        const args = ['run', '-y', ...flags, '--', 'python', 'main.py']
        const { stdout, durationMs } = await execa(SWARM, args, { ...options, stdin: 'ignore' })
        if (!stdout.endsWith('42')) throw new Error(`the script printed: ${stdout}`)
        report(`${name}: ${(durationMs / 1000).toFixed(2)}`)
        if (round > 0) (runs[name] ??= []).push(durationMs / 1000)
      }
    await sleep(PAUSE_MS)
    for (let round = 0; round < STATUS_RUNS; round++)
      (runs['status_s'] ??= []).push((await execa(SWARM, ['status'], options)).durationMs / 1000)
    return runs
  }
}
