/**
 * Compares `swarm run`, which leases a provider and starts a new Ray cluster on it, with `ray job submit` to a running
 * cluster. `cold_*` measures Swarm and `submit_*` measures Ray, from the start of the command until it prints the
 * program's result (`answer`) and until it exits (`exit`). The ratios are medians of the per-pair ratios.
 * Both sides have one or two Ray nodes that share all cores, the same Python environment and the same working
 * directory. The baseline has no sandbox and submits over loopback. Each side stays idle while the other is measured.
 */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdirSync, rmSync, writeFileSync } from 'node:fs'
import { cpus } from 'node:os'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { findEnvironment } from '../../../node/lease/environment/environment.ts'
import type { PythonEnvironment } from '../../../node/lease/environment/python.ts'
import { leaseLimits, objectStoreBytes } from '../../../node/lease/sandbox/limits.ts'
import { unavailableReason } from '../../../node/machine/privileged/_lab.ts'
import { inNamespace, SWARM, testnetEnvironment } from '../../../testnet/local/process.ts'
import { type Bench, type Cleanup, runCleanup } from '../bench.ts'
import { type BenchTestnet, startBenchTestnet, waitForSpareNetworks, waitUntilIdle } from '../bench-testnet.ts'

const PAIRS = 6
const coresPerNode = (nodes: number): number => Math.ceil(cpus().length / nodes)
const MEMORY_MIB = 2048
const RUN_TIMEOUT_MS = 120_000
/** How long to wait for an idle machine before each command. */
const IDLE_WAIT_MS = 4_000

const COMMAND = ['python', 'prog.py']
/** Runs one task on each node. */
const programFor = (nodes: number): string => `import ray
from ray.util.scheduling_strategies import NodeAffinitySchedulingStrategy as On

ray.init()
where = ray.remote(lambda: ray.get_runtime_context().get_node_id())
tasks = [where.options(scheduling_strategy=On(node["NodeID"], False)).remote() for node in ray.nodes()]
assert len(set(ray.get(tasks))) == ${nodes}
print("answer 42", flush=True)
`

/** A command line with its environment variables. */
interface Command {
  argv: string[]
  env: NodeJS.ProcessEnv
}

/** Seconds from the start of a command until it prints the program's result, and until it exits. */
interface Times {
  answer: number
  exit: number
}

export const bench: Bench = {
  measurements: [
    { name: 'cold_answer_s', unit: 's', better: 'less' },
    { name: 'cold_exit_s', unit: 's', better: 'less' },
    { name: 'submit_answer_s', unit: 's', better: 'less' },
    { name: 'submit_exit_s', unit: 's', better: 'less' },
    { name: 'cold_answer_over_submit', unit: 'ratio', goal: 1, better: 'less' },
    { name: 'cold_exit_over_submit', unit: 'ratio', goal: 1, better: 'less' }
  ],
  missing: async () => {
    if ((await findEnvironment()) === undefined) return 'the managed Python environment: npm run setup'
    return (await unavailableReason()) || undefined
  },
  run: async (report) => {
    const pairs = await runPairs(1, report)
    return {
      cold_answer_s: pairs.map(({ cold }) => cold.answer),
      cold_exit_s: pairs.map(({ cold }) => cold.exit),
      submit_answer_s: pairs.map(({ submit }) => submit.answer),
      submit_exit_s: pairs.map(({ submit }) => submit.exit),
      cold_answer_over_submit: pairs.map(({ cold, submit }) => cold.answer / submit.answer),
      cold_exit_over_submit: pairs.map(({ cold, submit }) => cold.exit / submit.exit)
    }
  }
}

export const twoNodesBench: Bench = {
  ...bench,
  measurements: [
    { name: 'cold_two_exit_s', unit: 's', better: 'less' },
    { name: 'cold_two_exit_over_submit', unit: 'ratio', goal: 0.6, better: 'less' }
  ],
  run: async (report) => {
    const pairs = await runPairs(2, report)
    return {
      cold_two_exit_s: pairs.map(({ cold }) => cold.exit),
      cold_two_exit_over_submit: pairs.map(({ cold, submit }) => cold.exit / submit.exit)
    }
  }
}

async function runPairs(nodes: number, report: (line: string) => void): Promise<Array<{ cold: Times; submit: Times }>> {
  const benchNet = await startBenchTestnet({ providers: nodes, cpus: coresPerNode(nodes), memoryMib: MEMORY_MIB })
  const cleanup: Cleanup = [benchNet.down]
  try {
    const workDir = join(benchNet.folder, 'program')
    mkdirSync(workDir)
    writeFileSync(join(workDir, 'prog.py'), programFor(nodes))
    const submitCommand = await startCluster(nodes, join(benchNet.folder, 'ray'), workDir, cleanup)
    const pairs: Array<{ cold: Times; submit: Times }> = []
    for (let pair = 0; pair <= PAIRS; pair++) {
      const first = pair % 2 === 0 ? await timeCommand(benchNet, submitCommand) : undefined
      const cold = await timeCommand(benchNet, swarmRun(benchNet, workDir))
      const submit = first ?? (await timeCommand(benchNet, submitCommand))
      const name = pair === 0 ? 'warm-up' : `pair ${pair} of ${PAIRS}`
      report(`${name}: swarm run ${format(cold)}; ray job submit ${format(submit)}`)
      if (pair > 0) pairs.push({ cold, submit })
    }
    return pairs
  } finally {
    await runCleanup(cleanup)
  }
}

function format({ answer, exit }: Times): string {
  return `answer ${answer.toFixed(2)} s, exit ${exit.toFixed(2)} s`
}

function swarmRun({ folder, requester, providers: { length: nodes } }: BenchTestnet, workDir: string): Command {
  const output = join(folder, 'results')
  rmSync(output, { recursive: true, force: true })
  const flags = [
    '--nodes',
    `${nodes}`,
    '--cpus',
    `${coresPerNode(nodes)}`,
    '--memory',
    `${MEMORY_MIB}MiB`,
    '--output',
    output,
    '-y'
  ]
  const argv = [SWARM, 'run', ...flags, '--working-dir', workDir, '--', ...COMMAND]
  return { argv: inNamespace(requester.namespace, argv), env: testnetEnvironment(requester.env) }
}

/** Starts a Ray cluster in namespaces that have only loopback, and returns the command that submits the program to it. */
async function startCluster(nodes: number, home: string, workDir: string, cleanup: Cleanup): Promise<Command> {
  const environment = (await findEnvironment()) as PythonEnvironment
  mkdirSync(home)
  const env = {
    HOME: home,
    RAY_TMPDIR: home,
    LANG: 'C.UTF-8',
    PATH: `${environment.path}/bin:/usr/sbin:/usr/bin:/sbin:/bin`,
    PYTHONUNBUFFERED: '1',
    RAY_USAGE_STATS_ENABLED: '0'
  }
  const store = objectStoreBytes(leaseLimits(MEMORY_MIB, coresPerNode(nodes)))
  const start = `ray start --node-ip-address=127.0.0.1 --num-cpus=${coresPerNode(nodes)} --object-store-memory=${store}`
  const script = [
    'ip link set lo up',
    'mount -t tmpfs -o size=2g tmpfs /dev/shm',
    `${start} --head --include-dashboard=true`,
    ...Array.from({ length: nodes - 1 }, () => `${start} --address=127.0.0.1:6379`),
    'echo cluster ready',
    'exec sleep infinity'
  ].join(' && ')
  const unshareFlags = ['--net', '--mount', '--pid', '--fork', '--kill-child=KILL', '--mount-proc']
  const head = spawn('unshare', [...unshareFlags, 'sh', '-c', `exec 2>&1; ${script}`], {
    env,
    stdio: ['ignore', 'pipe', 'ignore']
  })
  const closed = once(head, 'close')
  cleanup.push(async () => {
    head.kill('SIGKILL')
    await closed
  })
  const lines: string[] = []
  for await (const line of createInterface({ input: head.stdout, signal: AbortSignal.timeout(RUN_TIMEOUT_MS) })) {
    lines.push(line)
    if (line === 'cluster ready') break
  }
  head.stdout.resume()
  if (lines.at(-1) !== 'cluster ready') throw new Error(`ray start failed:\n${lines.slice(-20).join('\n')}`)
  const submit = ['ray', 'job', 'submit', '--address', 'http://127.0.0.1:8265', '--working-dir', workDir]
  return { argv: ['nsenter', `--net=/proc/${head.pid}/ns/net`, ...submit, '--', ...COMMAND], env }
}

/** Runs a command once the machine is idle. @throws Error if it fails or does not print the answer */
async function timeCommand(benchNet: BenchTestnet, { argv: [file = '', ...args], env }: Command): Promise<Times> {
  await waitForSpareNetworks(benchNet)
  await waitUntilIdle(benchNet, AbortSignal.timeout(IDLE_WAIT_MS)).catch(() => {})
  const started = performance.now()
  const elapsed = (): number => (performance.now() - started) / 1000
  const child = spawn(file, args, {
    cwd: benchNet.folder,
    env,
    stdio: ['ignore', 'pipe', 'pipe'],
    timeout: RUN_TIMEOUT_MS
  })
  const times: Partial<Times> = {}
  const lines: string[] = []
  for (const input of [child.stdout, child.stderr]) {
    createInterface({ input }).on('line', (line) => {
      lines.push(line)
      if (line.endsWith('answer 42')) times.answer ??= elapsed()
    })
  }
  const [code] = await once(child, 'close')
  if (code !== 0 || times.answer === undefined)
    throw new Error(`a run exited with code ${String(code)}:\n${lines.slice(-20).join('\n')}`)
  return { answer: times.answer, exit: elapsed() }
}
