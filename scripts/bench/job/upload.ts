/**
 * Measures a run after a one-line edit in a project of 5,000 files (80 MB in total), over a 20 Mbit/s uplink.
 * `edit_upload_kb`: all traffic that the requester sends until the program's first line, including protocol messages
 * and packet headers.
 * `edit_line_over_empty`: the time from the start of `swarm run` to that line, divided by the same time for an empty
 * directory.
 * `edit_exit_over_rsync`: the time until `swarm run` exits, divided by the time of `rsync` plus `ssh` for the same edit
 * and program.
 * `edit_large_over_small`: the time until exit with files ten times as large, divided by the time for the normal
 * project.
 */
import { type ChildProcess, execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import { appendFileSync, existsSync, mkdirSync } from 'node:fs'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { setTimeout as sleep } from 'node:timers/promises'
import { execa } from 'execa'
import { SETTLE_MS } from '../../../node/files/settled.ts'
import { projectFile, writeProject } from '../../../node/files/transfer/upload/_projects.ts'
import { unavailableReason } from '../../../node/machine/privileged/_lab.ts'
import { sentBytes } from '../../../testnet/local/sent-bytes.ts'
import { inNamespace, SWARM, testnetEnvironment } from '../../../testnet/local/process.ts'
import type { Bench } from '../bench.ts'
import { type BenchTestnet, startBenchTestnet, waitUntilIdle } from '../bench-testnet.ts'
import { sshCommand, SSHD, startSshServers } from '../ssh.ts'

const FILES = 5000
const LARGE_SCALE = 10
const ROUNDS = 4
const LIMIT_UPLINK_TC_ARGS = 'qdisc add dev eth0 root tbf rate 20mbit burst 32kb latency 200ms'

export const bench: Bench = {
  measurements: [
    { name: 'edit_upload_kb', unit: 'kB', goal: 50, better: 'less' },
    { name: 'edit_line_s', unit: 's', better: 'less' },
    { name: 'edit_line_over_empty', unit: 'ratio', goal: 1.3, better: 'less' },
    { name: 'edit_exit_over_rsync', unit: 'ratio', goal: 1.5, better: 'less' },
    { name: 'edit_large_over_small', unit: 'ratio', goal: 1.3, better: 'less' }
  ],
  missing: async () =>
    (await unavailableReason()) ||
    ([SSHD, '/usr/bin/rsync'].every(existsSync) ? undefined : 'openssh-server and rsync'),
  run: async (report) => {
    const benchNet = await startBenchTestnet({ providers: 1, cpus: 1, memoryMib: 1024 })
    const servers: ChildProcess[] = []
    try {
      const project = join(benchNet.folder, 'project')
      const empty = join(benchNet.folder, 'empty')
      const large = join(benchNet.folder, 'large')
      mkdirSync(empty)
      writeProject(project, FILES)
      writeProject(large, FILES, 'large', LARGE_SCALE)
      // Let the files age by `SETTLE_MS`, since most files in a real project are older than that.
      const settled = sleep(SETTLE_MS)
      await startSshServers(benchNet, servers)
      await rsyncAndSshMs(benchNet, project)
      for (const node of benchNet.providers)
        await swarm(benchNet, ['own', 'add', (await benchNet.testnet.status(node))?.peer ?? ''])
      // Upload the large project before limiting the uplink, after which it would take minutes.
      await measureRun(benchNet, large)
      execFileSync('tc', ['-n', benchNet.requester.namespace, ...LIMIT_UPLINK_TC_ARGS.split(' ')])
      const first = await measureRun(benchNet, project)
      report(`first upload: ${first.kb.toFixed(0)} kB, ${first.ms.toFixed(0)} ms`)
      await settled
      for (const dir of [project, large]) await measureRun(benchNet, dir)
      const runs: Record<string, number[]> = {}
      const add = (name: string, value: number): number => (runs[name] ??= []).push(value)
      for (let round = 1; round <= ROUNDS; round++) {
        // Spread the edits evenly, since the time depends on the file's position in the archive.
        const index = Math.floor(((round - 0.5) * FILES) / ROUNDS)
        for (const dir of [project, large]) appendFileSync(projectFile(dir, index), 'one more line\n')
        const editedRun = await measureRun(benchNet, project)
        const emptyRun = await measureRun(benchNet, empty)
        const largeRun = await measureRun(benchNet, large)
        const rsyncMs = await rsyncAndSshMs(benchNet, project)
        const summaries = [editedRun, emptyRun, largeRun].map(
          ({ kb, ms, exitMs }) => `${kb.toFixed(0)} kB, ${ms.toFixed(0)} ms, exit ${exitMs.toFixed(0)} ms`
        )
        report(
          `round ${round} of ${ROUNDS}: edited ${summaries[0]}; empty ${summaries[1]}; large ${summaries[2]}; rsync and ssh ${rsyncMs.toFixed(0)} ms`
        )
        add('edit_upload_kb', editedRun.kb)
        add('edit_line_s', editedRun.ms / 1000)
        add('edit_line_over_empty', editedRun.ms / emptyRun.ms)
        add('edit_exit_over_rsync', editedRun.exitMs / rsyncMs)
        add('edit_large_over_small', largeRun.exitMs / editedRun.exitMs)
      }
      return runs
    } finally {
      for (const server of servers) server.kill()
      await benchNet.down()
    }
  }
}

async function measureRun(benchNet: BenchTestnet, dir: string): Promise<{ kb: number; ms: number; exitMs: number }> {
  await waitUntilIdle(benchNet, AbortSignal.timeout(5000)).catch(() => {})
  const flags = ['-y', '--ray', 'none', '--cpus', '1', '--memory', '500MB', '--wait', '1m', '-C', dir]
  const startBytes = sentBytes(benchNet.requester)
  const startMs = performance.now()
  let measured = { ms: Number.NaN, kb: Number.NaN }
  await swarm(benchNet, ['run', ...flags, '--', 'python', '-c', 'print("first line")'], (output) => {
    if (output.includes('first line'))
      measured = { ms: performance.now() - startMs, kb: (sentBytes(benchNet.requester) - startBytes) / 1000 }
  })
  return { ...measured, exitMs: performance.now() - startMs }
}

async function rsyncAndSshMs(benchNet: BenchTestnet, dir: string): Promise<number> {
  await waitUntilIdle(benchNet, AbortSignal.timeout(5000)).catch(() => {})
  const ssh = sshCommand(benchNet).join(' ')
  const host = `root@${benchNet.providers[0]?.address}`
  const script = `rsync -az --delete -e '${ssh}' ${dir}/ ${host}:${dir}-copy
    ${ssh} ${host} "cd ${dir}-copy && python3 -c 'print(1)'"`
  const [file = '', ...args] = inNamespace(benchNet.requester.namespace, ['sh', '-ec', script])
  return (await execa(file, args, { stdin: 'ignore', timeout: 300_000 })).durationMs
}

async function swarm(
  { requester, folder }: BenchTestnet,
  args: string[],
  onOutput = (_: Buffer): void => {}
): Promise<void> {
  const [file = '', ...rest] = inNamespace(requester.namespace, [SWARM, ...args])
  const env = testnetEnvironment(requester.env)
  const child = spawn(file, rest, { cwd: folder, env, stdio: ['ignore', 'pipe', 'pipe'], timeout: 300_000 })
  child.stdout.on('data', onOutput)
  const [errors] = await Promise.all([text(child.stderr), once(child, 'close')])
  if (child.exitCode !== 0) throw new Error(`swarm ${args.join(' ')} failed:\n${errors}`)
}
