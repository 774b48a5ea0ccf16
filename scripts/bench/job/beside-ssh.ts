/** The end-to-end time of a one-line script on another machine: `swarm run` divided by `ssh HOST python3 main.py`. */
import type { ChildProcess } from 'node:child_process'
import { existsSync, mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { execa } from 'execa'
import { unavailableReason } from '../../../node/machine/privileged/_lab.ts'
import { inNamespace, SWARM, testnetEnvironment } from '../../../testnet/local/process.ts'
import type { Bench } from '../bench.ts'
import { startBenchTestnet } from '../bench-testnet.ts'
import { SSHD, sshCommand, startSshServers } from '../ssh.ts'

const PAIRS = 7
/** Simulates a user's pause between commands, during which the provider prepares for its next job. */
const PAUSE_MS = 2000

export const bench: Bench = {
  measurements: [{ name: 'one_line_over_ssh', unit: 'ratio', better: 'less' }],
  missing: async () => (await unavailableReason()) || (existsSync(SSHD) ? undefined : 'openssh-server'),
  run: async (report) => {
    await using cleanup = new AsyncDisposableStack()
    const benchNet = await startBenchTestnet({ providers: 1, cpus: 1, memoryMib: 3000 })
    cleanup.defer(benchNet.down)
    const servers: ChildProcess[] = []
    cleanup.defer(() => {
      for (const server of servers) server.kill()
    })
    await startSshServers(benchNet, servers)
    const cwd = join(benchNet.folder, 'project')
    mkdirSync(cwd)
    writeFileSync(join(cwd, 'main.py'), 'print(6 * 7)\n')
    const env = testnetEnvironment(benchNet.requester.env)
    const timeMs = async (command: string[]): Promise<number> => {
      await sleep(PAUSE_MS)
      const [file = '', ...args] = inNamespace(benchNet.requester.namespace, command)
      const { stdout, durationMs } = await execa(file, args, { cwd, env, stdin: 'ignore', timeout: 120_000 })
      if (!stdout.endsWith('42')) throw new Error(`the script printed: ${stdout}`)
      return durationMs
    }
    const host = `root@${benchNet.providers[0]?.address}`
    const ratios: number[] = []
    // The first pair warms up.
    for (let pair = 0; pair <= PAIRS; pair++) {
      const swarmMs = await timeMs([SWARM, 'run', '-y', '--cpus', '1', '--', 'python', 'main.py'])
      const sshMs = await timeMs([...sshCommand(benchNet), host, 'python3', join(cwd, 'main.py')])
      report(`swarm run ${swarmMs.toFixed(0)} ms, ssh ${sshMs.toFixed(0)} ms`)
      if (pair > 0) ratios.push(swarmMs / sshMs)
    }
    return { one_line_over_ssh: ratios }
  }
}
