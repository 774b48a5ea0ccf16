/** Runs ten minutes of sleeping Ray tasks with `--nodes 1..4` and with `--nodes 4`, each on four providers of its own. */
import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { execa } from 'execa'
import { unavailableReason } from '../../../node/machine/privileged/_lab.ts'
import { cliMain, inNamespace, testnetEnvironment } from '../../../testnet/local/process.ts'
import type { Bench } from '../bench.ts'
import { startBenchTestnet } from '../bench-testnet.ts'

const METRIC = 'autoscaling_over_fixed'
const TIMEOUT_MS = 45 * 60_000
const PROGRAM = `
import time, ray
ray.init()
@ray.remote
def nap(number):
    time.sleep(5)
    return number
assert ray.get([nap.remote(number) for number in range(480)]) == list(range(480))
`

/** The seconds from `swarm run` to its exit. */
async function timeJob(nodes: string): Promise<number> {
  const { requester, folder, down } = await startBenchTestnet({ providers: 4, cpus: 1, memoryMib: 1024 })
  try {
    const cwd = join(folder, 'project')
    mkdirSync(cwd)
    writeFileSync(join(cwd, 'nap.py'), PROGRAM)
    const run = ['run', '--nodes', nodes, '--cpus', '1', '--memory', '800MB', '--', 'python', 'nap.py']
    const [file = '', ...args] = inNamespace(requester.namespace, [process.execPath, cliMain, ...run])
    const env = testnetEnvironment(requester.env)
    return (await execa(file, args, { cwd, env, stdin: 'ignore', timeout: TIMEOUT_MS })).durationMs / 1000
  } finally {
    await down()
  }
}

export const bench: Bench = {
  measurements: [{ name: METRIC, unit: '', goal: 1.3, better: 'less' }],
  missing: async () => (await unavailableReason()) || undefined,
  async run(report) {
    const rangeS = await timeJob('1..4')
    report(`--nodes 1..4 took ${rangeS.toFixed(0)} s`)
    const fixedS = await timeJob('4')
    report(`--nodes 4 took ${fixedS.toFixed(0)} s`)
    return { [METRIC]: [rangeS / fixedS] }
  }
}
