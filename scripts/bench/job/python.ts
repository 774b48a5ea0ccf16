/**
 * `python_call_more_s`: the time of a remote call to an empty Python function, minus the time of `swarm run` for an
 * empty script. The two alternate on one provider, and the difference is taken per round.
 * `python_import_ms`: the time of `import swarm` in the same program.
 */
import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { execa } from 'execa'
import { clientPath } from '../../../node/python/_client-path.ts'
import { findEnvironment } from '../../../node/lease/environment/environment.ts'
import { unavailableReason } from '../../../node/machine/privileged/_lab.ts'
import { inNamespace, SWARM, testnetEnvironment } from '../../../testnet/local/process.ts'
import type { Bench } from '../bench.ts'
import { type BenchTestnet, startBenchTestnet, waitForSpareNetworks, waitUntilIdle } from '../bench-testnet.ts'

const ROUNDS = 8
const RUN_TIMEOUT_MS = 120_000
const IDLE_WAIT_MS = 10_000

const PROGRAM = `import time
began = time.perf_counter()
import swarm
imported = time.perf_counter()

@swarm.job
def nothing():
    pass

called = time.perf_counter()
nothing()
print((imported - began) * 1000, time.perf_counter() - called)
`

export const bench: Bench = {
  measurements: [
    { name: 'python_call_more_s', unit: 's', goal: 0.5, better: 'less' },
    { name: 'python_import_ms', unit: 'ms', goal: 50, better: 'less' }
  ],
  missing: async () => {
    if ((await findEnvironment()) === undefined) return 'the managed Python environment: npm run setup'
    return (await unavailableReason()) || undefined
  },
  run: async (report) => {
    const benchNet = await startBenchTestnet({ providers: 1, cpus: 1, memoryMib: 1024 })
    const runs = { python_call_more_s: [] as number[], python_import_ms: [] as number[] }
    try {
      const dir = join(benchNet.folder, 'program')
      mkdirSync(dir)
      writeFileSync(join(dir, 'empty.py'), '')
      writeFileSync(join(dir, 'call.py'), PROGRAM)
      for (let round = 0; round <= ROUNDS; round++) {
        const run = await timeCommand(benchNet, dir, [SWARM, 'run', '--yes', '--', 'python', 'empty.py'])
        const call = await timeCommand(benchNet, dir, ['python3', 'call.py'])
        const [importMs = Number.NaN, callS = Number.NaN] = call.stdout.split(' ').map(Number)
        const name = round === 0 ? 'first round, not counted' : `round ${round} of ${ROUNDS}`
        report(
          `${name}: swarm run ${run.seconds.toFixed(2)} s, call ${callS.toFixed(2)} s, import ${importMs.toFixed(1)} ms`
        )
        if (round === 0) continue
        runs.python_call_more_s.push(callS - run.seconds)
        runs.python_import_ms.push(importMs)
      }
      return runs
    } finally {
      await benchNet.down()
    }
  }
}

async function timeCommand(
  benchNet: BenchTestnet,
  cwd: string,
  argv: string[]
): Promise<{ seconds: number; stdout: string }> {
  await waitForSpareNetworks(benchNet)
  await waitUntilIdle(benchNet, AbortSignal.timeout(IDLE_WAIT_MS)).catch(() => {})
  const [file = '', ...args] = inNamespace(benchNet.requester.namespace, argv)
  const env = testnetEnvironment({ ...benchNet.requester.env, PYTHONPATH: await clientPath() })
  const startMs = performance.now()
  const { stdout } = await execa(file, args, { cwd, env, extendEnv: false, timeout: RUN_TIMEOUT_MS })
  return { seconds: (performance.now() - startMs) / 1000, stdout }
}
