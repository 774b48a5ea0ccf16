/**
 * `saved_step_over_plain`: the overhead of copying a running program's checkpoints to a second machine. The same
 * program runs alternately with and without `--min-nodes`, on one provider. Its steps imitate GPU training: the GPU
 * takes 100 ms, while a core spends about half of that preparing the next batch. It writes a 20 MB checkpoint every 20
 * steps. The value is the ratio of the mean step times, including checkpoints. The second machine is also this host, so
 * the receiving side's work counts too.
 *
 * With `BENCH_BACKUP=default`, it measures the backup that a friend's job gets without a flag, at its real pace: the two
 * minutes after the first, against a run that ends within its first minute.
 */
import { execFile } from 'node:child_process'
import { mkdirSync, rmSync, writeFileSync } from 'node:fs'
import { cpus } from 'node:os'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { findEnvironment } from '../../../node/lease/environment/environment.ts'
import { unavailableReason } from '../../../node/machine/privileged/_lab.ts'
import { eventLines } from '../../../testnet/local/history.ts'
import type { NodePlan } from '../../../testnet/local/plan.ts'
import { cliMain, inNamespace, testnetEnvironment } from '../../../testnet/local/process.ts'
import type { Bench } from '../bench.ts'
import { type BenchTestnet, startBenchTestnet, waitForSpareNetworks } from '../bench-testnet.ts'

const ROUNDS = 3
const MEMORY_MIB = 1024
const RUN_TIMEOUT_MS = 400_000
const IS_DEFAULT = process.env['BENCH_BACKUP'] === 'default'

/** The first steps are not measured, since Swarm is still starting up then. */
const PROGRAM = `import os, shutil, sys, time
import numpy

skipped, measured = map(int, sys.argv[1:])
batch = numpy.random.rand(700, 700)
for step in range(1, skipped + measured + 1):
    if step == skipped + 1:
        began = time.perf_counter()
    gpu_is_done = time.perf_counter() + 0.1
    batch = batch @ batch
    batch /= batch.max()
    if step % 20 == 0:
        os.makedirs(f"out/checkpoint-{step}")
        numpy.save(f"out/checkpoint-{step}/model.npy", numpy.random.rand(2_500_000))
        shutil.rmtree(f"out/checkpoint-{step - 120}", ignore_errors=True)
    time.sleep(max(0, gpu_is_done - time.perf_counter()))
print("mean step", (time.perf_counter() - began) / measured, flush=True)
`

export const bench: Bench = {
  measurements: [{ name: 'saved_step_over_plain', unit: 'ratio', goal: 1.02, better: 'less' }],
  missing: async () => {
    if ((await findEnvironment()) === undefined) return 'the managed Python environment: npm run setup'
    return (await unavailableReason()) || undefined
  },
  run: async (report) => {
    const benchNet = await startBenchTestnet({ providers: 1, cpus: cpus().length, memoryMib: MEMORY_MIB })
    const ratios: number[] = []
    try {
      const workDir = join(benchNet.folder, 'program')
      mkdirSync(workDir)
      writeFileSync(join(workDir, 'prog.py'), PROGRAM)
      if (IS_DEFAULT) await befriend(benchNet)
      for (let round = 1; round <= ROUNDS; round++) {
        // Alternate the order, because the machine's speed drifts.
        const order = round % 2 === 0 ? [true, false] : [false, true]
        const steps = new Map<boolean, number>()
        for (const copiesCheckpoints of order)
          steps.set(copiesCheckpoints, await meanStep(benchNet, workDir, copiesCheckpoints))
        const withCopiesS = steps.get(true) ?? Number.NaN
        const withoutCopiesS = steps.get(false) ?? Number.NaN
        ratios.push(withCopiesS / withoutCopiesS)
        report(
          `round ${round} of ${ROUNDS}: a step takes ${(withCopiesS * 1000).toFixed(1)} ms, without checkpoint copies ${(withoutCopiesS * 1000).toFixed(1)} ms`
        )
      }
      return { saved_step_over_plain: ratios }
    } finally {
      await benchNet.down()
    }
  }
}

async function befriend({ requester, providers }: BenchTestnet): Promise<void> {
  for (const provider of providers) {
    const invitation = /swarm-friend-\w+/.exec(await swarm(provider, ['invite', requester.name]))?.[0] ?? ''
    await swarm(requester, ['join', invitation, '--name', provider.name])
  }
}

async function swarm(node: NodePlan, args: string[], cwd?: string): Promise<string> {
  const [file = '', ...rest] = inNamespace(node.namespace, [process.execPath, cliMain, ...args])
  const env = testnetEnvironment(node.env)
  return (await promisify(execFile)(file, rest, { cwd, env, timeout: RUN_TIMEOUT_MS })).stdout
}

/** Runs the program, and resolves with its mean step time in seconds. */
async function meanStep(benchNet: BenchTestnet, workDir: string, copiesCheckpoints: boolean): Promise<number> {
  await waitForSpareNetworks(benchNet)
  const output = join(benchNet.folder, 'results')
  const flags = [
    '--cpus',
    String(cpus().length),
    '--memory',
    `${MEMORY_MIB}MiB`,
    '--ray',
    'none',
    '--output',
    output,
    '-y'
  ]
  const extraFlags = ['--env', 'OMP_NUM_THREADS=1', ...(copiesCheckpoints && !IS_DEFAULT ? ['--min-nodes', '1'] : [])]
  const steps = !IS_DEFAULT ? ['20', '100'] : copiesCheckpoints ? ['560', '1200'] : ['20', '400']
  const args = ['run', ...flags, ...extraFlags, '--working-dir', workDir, '--', 'python', 'prog.py', ...steps]
  try {
    const stdout = await swarm(benchNet.requester, args, workDir)
    const copies = eventLines(benchNet.requester.dataDir).filter(({ event }) => event === 'storage:copied')
    if (copiesCheckpoints && copies.length === 0) throw new Error('no backup has reached the requester')
    return Number(/mean step ([\d.]+)/.exec(stdout)?.[1])
  } finally {
    rmSync(output, { recursive: true, force: true })
  }
}
