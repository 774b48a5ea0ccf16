/**
 * `saved_step_over_plain`: what it costs a program that its checkpoints are copied to a second machine while it runs. The same
 * program runs with and without `--min-nodes`, in turn, on one provider. Its steps are those of training on a GPU: the GPU
 * takes 100 ms, and a core about half of it for the next batch. It writes a checkpoint of 20 MB every 20 steps. The ratio is
 * that of its mean steps, their checkpoints included. The second machine is this one too, so that its work counts as well.
 */
import { execFile } from 'node:child_process'
import { mkdirSync, rmSync, writeFileSync } from 'node:fs'
import { cpus } from 'node:os'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { findEnvironment } from '../../../node/lease/environment/environment.ts'
import { whyNot } from '../../../node/machine/privileged/_lab.ts'
import { cliMain, inNamespace, testnetEnvironment } from '../../../testnet/local/process.ts'
import type { Bench } from '../bench.ts'
import { type BenchTestnet, startBenchTestnet, waitForSpareNetworks } from '../bench-testnet.ts'

const ROUNDS = 3
const MEMORY_MIB = 1024
const RUN_LIMIT_MS = 180_000

/** The first steps are not counted, since Swarm itself still starts things then. */
const PROGRAM = `import os, time
import numpy

batch = numpy.random.rand(700, 700)
for step in range(1, 121):
    if step == 21:
        began = time.perf_counter()
    gpu_is_done = time.perf_counter() + 0.1
    batch = batch @ batch
    batch /= batch.max()
    if step % 20 == 0:
        os.makedirs(f"out/checkpoint-{step}")
        numpy.save(f"out/checkpoint-{step}/model.npy", numpy.random.rand(2_500_000))
    time.sleep(max(0, gpu_is_done - time.perf_counter()))
print("mean step", (time.perf_counter() - began) / 100, flush=True)
`

export const bench: Bench = {
  measurements: [{ name: 'saved_step_over_plain', unit: 'ratio', goal: 1.02, better: 'less' }],
  missing: async () => {
    if ((await findEnvironment()) === undefined) return 'the managed Python environment: npm run setup'
    return (await whyNot()) || undefined
  },
  run: async (report) => {
    const world = await startBenchTestnet({ providers: 1, cpus: cpus().length, memoryMib: MEMORY_MIB })
    const ratios: number[] = []
    try {
      const workDir = join(world.folder, 'program')
      mkdirSync(workDir)
      writeFileSync(join(workDir, 'prog.py'), PROGRAM)
      for (let round = 1; round <= ROUNDS; round++) {
        // The order changes, because the machine's speed does too.
        const order = round % 2 === 0 ? [true, false] : [false, true]
        const steps = new Map<boolean, number>()
        for (const isSaved of order) steps.set(isSaved, await meanStep(world, workDir, isSaved))
        const saved = steps.get(true) ?? Number.NaN
        const plain = steps.get(false) ?? Number.NaN
        ratios.push(saved / plain)
        report(
          `round ${round} of ${ROUNDS}: a step takes ${(saved * 1000).toFixed(1)} ms, without checkpoint copies ${(plain * 1000).toFixed(1)} ms`
        )
      }
      return { saved_step_over_plain: ratios }
    } finally {
      await world.down()
    }
  }
}

/** Resolves with seconds. */
async function meanStep(world: BenchTestnet, workDir: string, isSaved: boolean): Promise<number> {
  await waitForSpareNetworks(world)
  const output = join(world.folder, 'results')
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
  const more = ['--env', 'OMP_NUM_THREADS=1', ...(isSaved ? ['--min-nodes', '1'] : [])]
  const argv = [
    process.execPath,
    cliMain,
    'run',
    ...flags,
    ...more,
    '--working-dir',
    workDir,
    '--',
    'python',
    'prog.py'
  ]
  const [file = '', ...args] = inNamespace(world.requester.namespace, argv)
  const env = testnetEnvironment(world.requester.env)
  try {
    const { stdout } = await promisify(execFile)(file, args, { cwd: workDir, env, timeout: RUN_LIMIT_MS })
    return Number(/mean step ([\d.]+)/.exec(stdout)?.[1])
  } finally {
    rmSync(output, { recursive: true, force: true })
  }
}
