/**
 * Times the second (warm) run of a Ray program on one provider, from submission.
 * `second_line_s`: until `swarm run` shows the program's first line.
 * `second_answer_s`: until it shows the result of the first Ray task.
 * `second_line_over_plain`: `second_line_s` divided by the time of the same program with `--ray none`, which exits
 * before it needs Ray.
 * `second_answer_over_hand`: `second_answer_s` divided by the time of the same program outside Swarm, where
 * `ray.init()` starts its own cluster.
 * The three variants run in rotation, and the ratios are taken per round.
 */
import { spawn } from 'node:child_process'
import { mkdirSync, rmSync, writeFileSync } from 'node:fs'
import { cpus } from 'node:os'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { findEnvironment } from '../../../node/lease/environment/environment.ts'
import type { PythonEnvironment } from '../../../node/lease/environment/python.ts'
import { unavailableReason } from '../../../node/machine/privileged/_lab.ts'
import { inNamespace, SWARM, testnetEnvironment } from '../../../testnet/local/process.ts'
import type { Bench } from '../bench.ts'
import { type BenchTestnet, startBenchTestnet, waitForSpareNetworks, waitUntilIdle } from '../bench-testnet.ts'

const ROUNDS = 6
const MEMORY_MIB = 2048
const RUN_TIMEOUT_MS = 120_000
/** How long to wait for an idle machine. On a busy machine, only the ratios are meaningful. */
const IDLE_WAIT_MS = 10_000

const PROGRAM = `import sys
print("first line", flush=True)
if "plain" in sys.argv:
    sys.exit()
import ray


@ray.remote
def double(x):
    return 2 * x


ray.init()
print("answer", ray.get(double.remote(21)), flush=True)
`

/**
 * When the first line and the task's result were printed, in ms since the job's submission or, outside Swarm, since the
 * command started.
 */
interface Times {
  line: number
  /** When the first Ray task's result was printed. NaN for a run without Ray. */
  answer: number
}

export const bench: Bench = {
  measurements: [
    { name: 'second_line_s', unit: 's', goal: 1.5, better: 'less' },
    { name: 'second_answer_s', unit: 's', goal: 4, better: 'less' },
    { name: 'second_line_over_plain', unit: 'ratio', goal: 1.1, better: 'less' },
    { name: 'second_answer_over_hand', unit: 'ratio', goal: 1, better: 'less' }
  ],
  missing: async () => {
    if ((await findEnvironment()) === undefined) return 'the managed Python environment: npm run setup'
    return (await unavailableReason()) || undefined
  },
  run: async (report) => {
    const environment = (await findEnvironment()) as PythonEnvironment
    const benchNet = await startBenchTestnet({ providers: 1, cpus: cpus().length, memoryMib: MEMORY_MIB })
    const runs: Record<string, number[]> = Object.fromEntries(bench.measurements.map(({ name }) => [name, []]))
    try {
      const workDir = join(benchNet.folder, 'program')
      mkdirSync(workDir)
      writeFileSync(join(workDir, 'prog.py'), PROGRAM)
      for (let round = 0; round <= ROUNDS; round++) {
        const ray = await swarmRun(benchNet, workDir, [])
        const withoutRay = await swarmRun(benchNet, workDir, ['--ray', 'none'])
        const withoutSwarm = await runWithoutSwarm(benchNet, workDir, environment)
        const seconds = [ray.line, ray.answer, withoutRay.line, withoutSwarm.answer].map((ms) => (ms / 1000).toFixed(2))
        const name = round === 0 ? 'warm-up' : `round ${round} of ${ROUNDS}`
        report(
          `${name}: first line ${seconds[0]} s, answer ${seconds[1]} s; first line without Ray ${seconds[2]} s; answer without Swarm ${seconds[3]} s`
        )
        if (round === 0) continue
        runs['second_line_s']?.push(ray.line / 1000)
        runs['second_answer_s']?.push(ray.answer / 1000)
        runs['second_line_over_plain']?.push(ray.line / withoutRay.line)
        runs['second_answer_over_hand']?.push(ray.answer / withoutSwarm.answer)
      }
      return runs
    } finally {
      await benchNet.down()
    }
  }
}

async function swarmRun(benchNet: BenchTestnet, workDir: string, extraFlags: string[]): Promise<Times> {
  await waitForSpareNetworks(benchNet)
  await waitUntilIdle(benchNet, AbortSignal.timeout(IDLE_WAIT_MS)).catch(() => {})
  const output = join(benchNet.folder, 'results')
  const flags = [
    '--cpus',
    String(cpus().length),
    '--memory',
    `${MEMORY_MIB}MiB`,
    '--output',
    output,
    '-y',
    ...extraFlags
  ]
  const program = ['python', 'prog.py', ...(extraFlags.length === 0 ? [] : ['plain'])]
  const argv = [SWARM, 'run', ...flags, '--working-dir', workDir, '--', ...program]
  try {
    return await timeCommand(
      inNamespace(benchNet.requester.namespace, argv),
      workDir,
      testnetEnvironment(benchNet.requester.env)
    )
  } finally {
    rmSync(output, { recursive: true, force: true })
  }
}

/** Runs the program with its own network namespace and /dev/shm, to isolate its Ray cluster from others. */
async function runWithoutSwarm(
  benchNet: BenchTestnet,
  workDir: string,
  environment: PythonEnvironment
): Promise<Times> {
  await waitUntilIdle(benchNet, AbortSignal.timeout(IDLE_WAIT_MS)).catch(() => {})
  const home = join(benchNet.folder, 'hand')
  mkdirSync(home)
  const env = {
    HOME: home,
    RAY_TMPDIR: home,
    LANG: 'C.UTF-8',
    PATH: `${environment.path}/bin:/usr/sbin:/usr/bin:/sbin:/bin`,
    RAY_USAGE_STATS_ENABLED: '0'
  }
  const script = 'ip link set lo up && mount -t tmpfs -o size=1g tmpfs /dev/shm && exec python prog.py'
  const unshareCommand = ['unshare', '--net', '--mount', '--pid', '--fork', '--kill-child=KILL', '--mount-proc']
  try {
    return await timeCommand([...unshareCommand, 'sh', '-c', script], workDir, env)
  } finally {
    rmSync(home, { recursive: true, force: true, maxRetries: 5, retryDelay: 50 })
  }
}

/**
 * Runs a command to completion.
 * @throws Error if it fails, or the program's expected output is missing
 */
async function timeCommand([file = '', ...args]: string[], cwd: string, env: NodeJS.ProcessEnv): Promise<Times> {
  let startMs = performance.now()
  const child = spawn(file, args, { cwd, env, stdio: ['ignore', 'pipe', 'pipe'], timeout: RUN_TIMEOUT_MS })
  const times: Partial<Times> = {}
  const lines: string[] = []
  for (const input of [child.stdout, child.stderr]) {
    createInterface({ input }).on('line', (line) => {
      lines.push(line)
      if (line.startsWith('job j-')) startMs = performance.now()
      if (line.endsWith('first line')) times.line = performance.now() - startMs
      if (line.endsWith('answer 42')) times.answer = performance.now() - startMs
    })
  }
  const code = await new Promise((resolve, reject) => child.once('error', reject).once('close', resolve))
  const { line, answer = Number.NaN } = times
  if (code !== 0 || line === undefined || (Number.isNaN(answer) && !args.includes('plain')))
    throw new Error(`a run exited with code ${String(code)}:\n${lines.slice(-20).join('\n')}`)
  return { line, answer }
}
