/**
 * `second_line_s`, `second_answer_s`: the second run of a Ray program on one provider, from its submission until
 * `swarm run` shows the program's first line, and the answer of its first task. `second_line_over_plain` divides the first
 * by the time of the same program with `--ray none`, which stops before it needs Ray. `second_answer_over_hand` divides
 * the second by the time of the same program outside of Swarm, where `ray.init()` starts a cluster of its own. All three
 * take turns, and the ratios are those of one round.
 */
import { spawn } from 'node:child_process'
import { mkdirSync, rmSync, writeFileSync } from 'node:fs'
import { cpus } from 'node:os'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { findEnvironment } from '../../../node/lease/environment/environment.ts'
import type { PythonEnvironment } from '../../../node/lease/environment/python.ts'
import { whyNot } from '../../../node/machine/privileged/_lab.ts'
import { inNamespace, SWARM, testnetEnvironment } from '../../../testnet/local/process.ts'
import type { Bench } from '../bench.ts'
import { type BenchTestnet, startBenchTestnet, waitForSpareNetworks, waitUntilIdle } from '../bench-testnet.ts'

const ROUNDS = 6
const MEMORY_MIB = 2048
const RUN_LIMIT_MS = 120_000
/** How long to wait for an idle machine. On a busy one only the ratios mean something. */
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

/** When the two lines came, in ms from the job's submission, or by hand from the start of the command. */
interface Times {
  line: number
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
    return (await whyNot()) || undefined
  },
  run: async (report) => {
    const environment = (await findEnvironment()) as PythonEnvironment
    const world = await startBenchTestnet({ providers: 1, cpus: cpus().length, memoryMib: MEMORY_MIB })
    const runs: Record<string, number[]> = Object.fromEntries(bench.measurements.map(({ name }) => [name, []]))
    try {
      const workDir = join(world.folder, 'program')
      mkdirSync(workDir)
      writeFileSync(join(workDir, 'prog.py'), PROGRAM)
      for (let round = 0; round <= ROUNDS; round++) {
        const ray = await swarmRun(world, workDir, [])
        const plain = await swarmRun(world, workDir, ['--ray', 'none'])
        const hand = await runByHand(world, workDir, environment)
        const shown = [ray.line, ray.answer, plain.line, hand.answer].map((ms) => (ms / 1000).toFixed(2))
        const name = round === 0 ? 'warm-up' : `round ${round} of ${ROUNDS}`
        report(
          `${name}: first line ${shown[0]} s, answer ${shown[1]} s; first line without Ray ${shown[2]} s; answer without Swarm ${shown[3]} s`
        )
        if (round === 0) continue
        runs['second_line_s']?.push(ray.line / 1000)
        runs['second_answer_s']?.push(ray.answer / 1000)
        runs['second_line_over_plain']?.push(ray.line / plain.line)
        runs['second_answer_over_hand']?.push(ray.answer / hand.answer)
      }
      return runs
    } finally {
      await world.down()
    }
  }
}

async function swarmRun(world: BenchTestnet, workDir: string, more: string[]): Promise<Times> {
  await waitForSpareNetworks(world)
  await waitUntilIdle(world, AbortSignal.timeout(IDLE_WAIT_MS)).catch(() => {})
  const output = join(world.folder, 'results')
  const flags = ['--cpus', String(cpus().length), '--memory', `${MEMORY_MIB}MiB`, '--output', output, '-y', ...more]
  const program = ['python', 'prog.py', ...(more.length === 0 ? [] : ['plain'])]
  const argv = [SWARM, 'run', ...flags, '--working-dir', workDir, '--', ...program]
  try {
    return await timed(inNamespace(world.requester.namespace, argv), workDir, testnetEnvironment(world.requester.env))
  } finally {
    rmSync(output, { recursive: true, force: true })
  }
}

/** Runs the program in a network and a /dev/shm of its own, so that its cluster meets no other. */
async function runByHand(world: BenchTestnet, workDir: string, environment: PythonEnvironment): Promise<Times> {
  await waitUntilIdle(world, AbortSignal.timeout(IDLE_WAIT_MS)).catch(() => {})
  const home = join(world.folder, 'hand')
  mkdirSync(home)
  const env = {
    HOME: home,
    RAY_TMPDIR: home,
    LANG: 'C.UTF-8',
    PATH: `${environment.path}/bin:/usr/sbin:/usr/bin:/sbin:/bin`,
    RAY_USAGE_STATS_ENABLED: '0'
  }
  const script = 'ip link set lo up && mount -t tmpfs -o size=1g tmpfs /dev/shm && exec python prog.py'
  const alone = ['unshare', '--net', '--mount', '--pid', '--fork', '--kill-child=KILL', '--mount-proc']
  try {
    return await timed([...alone, 'sh', '-c', script], workDir, env)
  } finally {
    rmSync(home, { recursive: true, force: true, maxRetries: 5, retryDelay: 50 })
  }
}

/** Runs a command to its end. @throws Error if it does not print what the program prints */
async function timed([file = '', ...args]: string[], cwd: string, env: NodeJS.ProcessEnv): Promise<Times> {
  let began = performance.now()
  const child = spawn(file, args, { cwd, env, stdio: ['ignore', 'pipe', 'pipe'], timeout: RUN_LIMIT_MS })
  const times: Partial<Times> = {}
  const lines: string[] = []
  for (const input of [child.stdout, child.stderr]) {
    createInterface({ input }).on('line', (line) => {
      lines.push(line)
      if (line.startsWith('job j-')) began = performance.now()
      if (line.endsWith('first line')) times.line = performance.now() - began
      if (line.endsWith('answer 42')) times.answer = performance.now() - began
    })
  }
  const code = await new Promise((resolve, reject) => child.once('error', reject).once('close', resolve))
  const { line, answer = Number.NaN } = times
  if (code !== 0 || line === undefined || (Number.isNaN(answer) && !args.includes('plain')))
    throw new Error(`a run exited with code ${String(code)}:\n${lines.slice(-20).join('\n')}`)
  return { line, answer }
}
