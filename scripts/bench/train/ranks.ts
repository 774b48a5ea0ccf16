/**
 * `torchrun_first_line_s`, `torchrun_group_up_s`: with `--per-node` and torchrun on two members, the time from when Ray
 * is ready until the slower rank prints its first line, and until it has joined the process group. Most of it is spent
 * importing torch, in torchrun (while Ray starts) and in the program. The `…_over_bare` measurements are ratios to
 * torchrun without Swarm, measured alternately. `rank-steps.ts` measures `ddp_step_over_bare`.
 */
import { type ChildProcess, spawn } from 'node:child_process'
import { mkdirSync, writeFileSync } from 'node:fs'
import { cpus } from 'node:os'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { findEnvironment } from '../../../node/lease/environment/environment.ts'
import { unavailableReason } from '../../../node/machine/privileged/_lab.ts'
import { detectLayout } from '../../../node/machine/privileged/host/cgroup-layout.ts'
import { buildEnvironment } from '../../../testnet/examples/runner/environment.ts'
import { cliMain, inNamespace, testnetEnvironment } from '../../../testnet/local/process.ts'
import { type Bench, type Cleanup, runCleanup } from '../bench.ts'
import { BaselineRanks } from './baseline-ranks.ts'
import { stepRatios } from './rank-steps.ts'
import { type BenchTestnet, startBenchTestnet, waitUntilIdle } from '../bench-testnet.ts'

const STARTS = 5

/**
 * Prints the times when it starts and when its process group is ready, then trains until it is killed. Its million
 * weights produce 4 MB of gradients per step.
 */
const PROGRAM = `import os, sys, time
print("first", time.time(), flush=True)
import torch
import torch.distributed as dist
from torch import nn
torch.set_num_threads(1)
dist.init_process_group("gloo")
dist.barrier()
print("up", time.time(), flush=True)
if os.environ.get("STEPS") == "0":
    dist.destroy_process_group()
    sys.exit(0)
torch.manual_seed(dist.get_rank())
model = nn.parallel.DistributedDataParallel(nn.Sequential(nn.Linear(512, 1024), nn.ReLU(), nn.Linear(1024, 512), nn.ReLU(), nn.Linear(512, 10)))
optimizer = torch.optim.SGD(model.parameters(), lr=0.01)
x, y = torch.randn(128, 512), torch.randint(0, 10, (128,))
while True:
    start = time.perf_counter()
    optimizer.zero_grad()
    nn.functional.cross_entropy(model(x), y).backward()
    optimizer.step()
    if dist.get_rank() == 0:
        print("step", (time.perf_counter() - start) * 1000, flush=True)
`

export const bench: Bench = {
  measurements: [
    { name: 'torchrun_first_line_s', unit: 's', goal: 1.5, better: 'less' },
    { name: 'torchrun_group_up_s', unit: 's', goal: 3, better: 'less' },
    { name: 'torchrun_first_line_over_bare', unit: 'ratio', goal: 1.2, better: 'less' },
    { name: 'torchrun_group_up_over_bare', unit: 'ratio', goal: 1.2, better: 'less' },
    { name: 'ddp_step_over_bare', unit: 'ratio', goal: 1.03, better: 'less' }
  ],
  missing: async () => {
    if ((await findEnvironment()) === undefined) return 'the managed Python environment: npm run setup'
    if (detectLayout().unified === undefined) return 'a cgroup2 hierarchy, to freeze processes'
    return (await unavailableReason()) || undefined
  },
  run: async (report) => {
    const benchNet = await startBenchTestnet({ providers: 2, cpus: cpus().length, memoryMib: 2048 })
    const cleanup: Cleanup = [async () => await benchNet.down()]
    try {
      const dir = join(benchNet.folder, 'program')
      mkdirSync(dir)
      writeFileSync(join(dir, 'prog.py'), PROGRAM)
      writeFileSync(join(dir, 'requirements.txt'), 'torch==2.13.0\n')
      const layer = await buildEnvironment(join(dir, 'requirements.txt'), report)
      const baseline = await BaselineRanks.make({ world: benchNet, dir, layer }, cleanup)
      const startupRuns = await measureStartups(benchNet, dir, baseline, report)
      const start = (onLine: (line: string) => void): ChildProcess => swarmRun(benchNet, dir, [], onLine)
      return {
        ...startupRuns,
        ddp_step_over_bare: await stepRatios({ world: benchNet, start, hand: baseline, report })
      }
    } finally {
      await runCleanup(cleanup)
    }
  }
}

/**
 * Starts `swarm run --per-node`.
 * @param onLine receives its log lines, without the provider prefix
 */
function swarmRun(benchNet: BenchTestnet, dir: string, env: string[], onLine: (line: string) => void): ChildProcess {
  const flags = ['--nodes', '2', '--per-node', '--cpus', String(cpus().length), '--memory', '2048MiB', '-y', ...env]
  const files = ['--requirements', join(dir, 'requirements.txt'), '--output', join(benchNet.folder, 'results')]
  const argv = [process.execPath, cliMain, 'run', ...flags, ...files, '--working-dir', dir, '--', 'torchrun', 'prog.py']
  const [file = '', ...args] = inNamespace(benchNet.requester.namespace, argv)
  const child = spawn(file, args, {
    env: testnetEnvironment(benchNet.requester.env),
    stdio: ['ignore', 'pipe', 'pipe']
  })
  for (const input of [child.stdout, child.stderr])
    createInterface({ input }).on('line', (line) => onLine(line.replace(/^\[\S+\] +/, '')))
  return child
}

/** The startup times of one run, in seconds. */
interface StartupTimes {
  /** Until the slower rank has printed its first line. */
  first: number
  /** Until the slower rank is in the process group. */
  up: number
}

/** Measures startup with and without Swarm alternately. The first pair only warms caches and is discarded. */
async function measureStartups(
  benchNet: BenchTestnet,
  dir: string,
  baseline: BaselineRanks,
  report: (line: string) => void
) {
  const swarmTimes: StartupTimes[] = []
  const baselineTimes: StartupTimes[] = []
  for (let run = 0; run <= STARTS; run++) {
    await waitUntilIdle(benchNet)
    const withSwarm = await measureSwarmStartup(benchNet, dir)
    await waitUntilIdle(benchNet)
    const withoutSwarm = await measureBaselineStartup(baseline)
    report(`start ${run} of ${STARTS}: ${formatTimes(withSwarm)}; without Swarm ${formatTimes(withoutSwarm)}`)
    if (run === 0) continue
    swarmTimes.push(withSwarm)
    baselineTimes.push(withoutSwarm)
  }
  const overBare = (key: keyof StartupTimes): number[] =>
    swarmTimes.map((withSwarm, run) => withSwarm[key] / (baselineTimes[run]?.[key] ?? NaN))
  return {
    torchrun_first_line_s: swarmTimes.map(({ first }) => first),
    torchrun_group_up_s: swarmTimes.map(({ up }) => up),
    torchrun_first_line_over_bare: overBare('first'),
    torchrun_group_up_over_bare: overBare('up')
  }
}

/** Measures startup with Swarm, from when Ray is ready. */
async function measureSwarmStartup(benchNet: BenchTestnet, dir: string): Promise<StartupTimes> {
  const lines: string[] = []
  const child = swarmRun(benchNet, dir, ['--env', 'STEPS=0'], (line) => lines.push(line))
  const code = await new Promise<number>((resolve) => child.once('close', (status) => resolve(status ?? -1)))
  const job = /j-[0-9a-f]{16}/.exec(lines.join('\n'))?.[0] ?? ''
  const startEvents = benchNet.events.of(job).filter(({ event }) => event === 'program:started')
  return parseStartupTimes(lines, code, Math.min(...startEvents.map(({ t }) => t)))
}

/** Measures startup without Swarm, from when the two processes are spawned. */
async function measureBaselineStartup(baseline: BaselineRanks): Promise<StartupTimes> {
  const lines: string[] = []
  const cleanup: Cleanup = []
  try {
    const startedAt = Date.now()
    const codes = await baseline.start({ STEPS: '0' }, (line) => lines.push(line), cleanup).ended
    return parseStartupTimes(lines, Math.max(...codes), startedAt)
  } finally {
    await runCleanup(cleanup)
  }
}

function parseStartupTimes(lines: string[], code: number, startedAt: number): StartupTimes {
  if (code !== 0) throw new Error(`a run exited with code ${code}:\n${lines.join('\n').slice(-2000)}`)
  const latestTimestamp = (prefix: string): number =>
    Math.max(...lines.flatMap((line) => (line.startsWith(`${prefix} `) ? [Number(line.slice(prefix.length + 1))] : [])))
  return { first: latestTimestamp('first') - startedAt / 1000, up: latestTimestamp('up') - startedAt / 1000 }
}

function formatTimes({ first, up }: StartupTimes): string {
  return `first line after ${first.toFixed(2)} s, process group after ${up.toFixed(2)} s`
}
