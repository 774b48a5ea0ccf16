/**
 * A run after a one-line edit in 5,000 files of 80 MB, over an uplink of 20 Mbit/s. `edit_upload_kb` is all that leaves the
 * requester's network until the program's first line, with messages and packet headers. `edit_line_over_empty` divides the
 * time from the start of `swarm run` to that line by the same for an empty directory. `edit_exit_over_rsync` divides the
 * time to its exit by that of `rsync` and then `ssh` for the same edit and program. `edit_large_over_small` divides the
 * time to the exit with ten times the bytes in as many files by that time.
 */
import { type ChildProcess, execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import { appendFileSync, existsSync, mkdirSync } from 'node:fs'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { setTimeout as sleep } from 'node:timers/promises'
import { execa } from 'execa'
import { SETTLE_MS } from '../../../node/files/archive/pack-cache.ts'
import { projectFile, writeProject } from '../../../node/files/transfer/upload/_projects.ts'
import { whyNot } from '../../../node/machine/privileged/_lab.ts'
import { sentBytes } from '../../../testnet/local/_sent-bytes.ts'
import { inNamespace, SWARM, testnetEnvironment } from '../../../testnet/local/process.ts'
import type { Bench } from '../bench.ts'
import { type BenchTestnet, startBenchTestnet, waitUntilIdle } from '../bench-testnet.ts'
import { sshCommand, SSHD, startSshServers } from '../ssh.ts'

const FILES = 5000
const LARGE_SCALE = 10
const ROUNDS = 4
const UPLINK = 'qdisc add dev eth0 root tbf rate 20mbit burst 32kb latency 200ms'

export const bench: Bench = {
  measurements: [
    { name: 'edit_upload_kb', unit: 'kB', goal: 50, better: 'less' },
    { name: 'edit_line_s', unit: 's', better: 'less' },
    { name: 'edit_line_over_empty', unit: 'ratio', goal: 1.3, better: 'less' },
    { name: 'edit_exit_over_rsync', unit: 'ratio', goal: 1.5, better: 'less' },
    { name: 'edit_large_over_small', unit: 'ratio', goal: 1.3, better: 'less' }
  ],
  missing: async () =>
    (await whyNot()) || ([SSHD, '/usr/bin/rsync'].every(existsSync) ? undefined : 'openssh-server and rsync'),
  run: async (report) => {
    const world = await startBenchTestnet({ providers: 1, cpus: 1, memoryMib: 1024 })
    const servers: ChildProcess[] = []
    try {
      const project = join(world.folder, 'project')
      const empty = join(world.folder, 'empty')
      const large = join(world.folder, 'large')
      mkdirSync(empty)
      writeProject(project, FILES)
      writeProject(large, FILES, 'large', LARGE_SCALE)
      // Most files of a real project are older than this.
      const settled = sleep(SETTLE_MS)
      await startSshServers(world, servers)
      await byHandMs(world, project)
      for (const node of world.providers)
        await swarm(world, ['own', 'add', (await world.testnet.status(node))?.peer ?? ''])
      // Over the slow uplink, this would take minutes.
      await run(world, large)
      execFileSync('tc', ['-n', world.requester.namespace, ...UPLINK.split(' ')])
      const first = await run(world, project)
      report(`first upload: ${first.kb.toFixed(0)} kB, ${first.ms.toFixed(0)} ms`)
      await settled
      for (const dir of [project, large]) await run(world, dir)
      const runs: Record<string, number[]> = {}
      const add = (name: string, value: number): number => (runs[name] ??= []).push(value)
      for (let round = 1; round <= ROUNDS; round++) {
        // Spread evenly, since the time of an edit depends on its place in the archive.
        const index = Math.floor(((round - 0.5) * FILES) / ROUNDS)
        for (const dir of [project, large]) appendFileSync(projectFile(dir, index), 'one more line\n')
        const edited = await run(world, project)
        const plain = await run(world, empty)
        const larger = await run(world, large)
        const rsyncMs = await byHandMs(world, project)
        const shown = [edited, plain, larger].map(
          ({ kb, ms, exitMs }) => `${kb.toFixed(0)} kB, ${ms.toFixed(0)} ms, exit ${exitMs.toFixed(0)} ms`
        )
        report(
          `round ${round} of ${ROUNDS}: edited ${shown[0]}; empty ${shown[1]}; large ${shown[2]}; rsync and ssh ${rsyncMs.toFixed(0)} ms`
        )
        add('edit_upload_kb', edited.kb)
        add('edit_line_s', edited.ms / 1000)
        add('edit_line_over_empty', edited.ms / plain.ms)
        add('edit_exit_over_rsync', edited.exitMs / rsyncMs)
        add('edit_large_over_small', larger.exitMs / edited.exitMs)
      }
      return runs
    } finally {
      for (const server of servers) server.kill()
      await world.down()
    }
  }
}

async function run(world: BenchTestnet, dir: string): Promise<{ kb: number; ms: number; exitMs: number }> {
  await waitUntilIdle(world, AbortSignal.timeout(5000)).catch(() => {})
  const flags = ['-y', '--ray', 'none', '--cpus', '1', '--memory', '500MB', '--wait', '1m', '-C', dir]
  const before = sentBytes(world.requester)
  const began = performance.now()
  let measured = { ms: Number.NaN, kb: Number.NaN }
  await swarm(world, ['run', ...flags, '--', 'python', '-c', 'print("first line")'], (output) => {
    if (output.includes('first line'))
      measured = { ms: performance.now() - began, kb: (sentBytes(world.requester) - before) / 1000 }
  })
  return { ...measured, exitMs: performance.now() - began }
}

async function byHandMs(world: BenchTestnet, dir: string): Promise<number> {
  await waitUntilIdle(world, AbortSignal.timeout(5000)).catch(() => {})
  const ssh = sshCommand(world).join(' ')
  const host = `root@${world.providers[0]?.address}`
  const script = `rsync -az --delete -e '${ssh}' ${dir}/ ${host}:${dir}-copy
    ${ssh} ${host} "cd ${dir}-copy && python3 -c 'print(1)'"`
  const [file = '', ...args] = inNamespace(world.requester.namespace, ['sh', '-ec', script])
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
