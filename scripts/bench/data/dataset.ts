/**
 * Two members read a dataset with Ray Data, as in the `data` example, from a requester with a 10 MB/s uplink.
 * `data_first_batch` is the time to the program's first batch, divided by the time that the lead needs to download the
 * complete dataset. `data_second_run` is the fraction of the bytes that a second run downloads again.
 */
import { spawn } from 'node:child_process'
import { linkSync, mkdirSync, readdirSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { LogEvent } from '../../../node/core/events/events.ts'
import { findEnvironment } from '../../../node/lease/environment/environment.ts'
import { unavailableReason } from '../../../node/machine/privileged/_lab.ts'
import { buildEnvironment } from '../../../testnet/examples/runner/environment.ts'
import { command } from '../../../testnet/local/command.ts'
import { cliMain, inNamespace, testnetEnvironment } from '../../../testnet/local/process.ts'
import { ROOT } from '../../root.ts'
import type { Bench } from '../bench.ts'
import { type BenchTestnet, startBenchTestnet, waitUntilIdle } from '../bench-testnet.ts'

const RUNS = 3
const MEMORY_MIB = 2048
/** The requester's uplink bandwidth: 10 MB/s. */
const RATE = '80mbit'
/**
 * The dataset holds this many copies of each example shard. That makes 512 MB, which takes much longer to transfer than
 * a program takes to start.
 */
const COPIES = 8
const RUN_TIMEOUT_MS = 300_000
const EXAMPLE = join(ROOT, 'testnet', 'examples', 'data')
const REQUIREMENTS = join(EXAMPLE, 'requirements.txt')

/**
 * Reads as the example does, prints when the first batch arrived, and waits until both members have the complete
 * dataset.
 */
const PROGRAM = `
import time
import pyarrow.parquet as pq, ray
import swarm.data
from ray.util.scheduling_strategies import NodeAffinitySchedulingStrategy

def read(shards):
    return {'y': pq.read_table(swarm.data.wait('corpus', shards['item'][0]), columns=['y'])['y'].to_numpy()}

ray.init(log_to_driver=False)
ray.data.DataContext.get_current().enable_progress_bars = False
shards = [each['path'] for each in swarm.data.listing('corpus')]
rows = ray.data.from_items(shards, override_num_blocks=len(shards)).map_batches(read, batch_size=1)
for batch in rows.iter_batches(batch_size=2048):
    print('first batch at', int(time.time() * 1000), flush=True)
    break
wait = ray.remote(num_cpus=0)(swarm.data.wait_all)
members = [NodeAffinitySchedulingStrategy(node['NodeID'], soft=False) for node in ray.nodes()]
ray.get([wait.options(scheduling_strategy=member).remote('corpus') for member in members])
`

export const bench: Bench = {
  measurements: [
    { name: 'data_first_batch', unit: 'ratio', goal: 0.25, better: 'less' },
    { name: 'data_second_run', unit: 'ratio', goal: 0.01, better: 'less' }
  ],
  missing: async () => {
    if ((await findEnvironment()) === undefined) return 'the managed Python environment: npm run setup'
    return (await unavailableReason()) || undefined
  },
  run: async (report) => {
    await buildEnvironment(REQUIREMENTS, () => {})
    const benchNet = await startBenchTestnet({ providers: 2, cpus: 1, memoryMib: MEMORY_MIB })
    const runs: Record<string, number[]> = { data_first_batch: [], data_second_run: [] }
    try {
      await limitUplink(benchNet)
      for (let run = 1; run <= RUNS; run++) {
        const datasetDir = await makeDataset(benchNet, run)
        const first = await readOnce(benchNet, datasetDir)
        const second = await readOnce(benchNet, datasetDir)
        const ratio = (first.batchAt - first.beganAt) / (first.endedAt - first.beganAt)
        runs['data_first_batch']?.push(ratio)
        runs['data_second_run']?.push(second.bytes / first.bytes)
        const [batch, all] = [first.batchAt, first.endedAt].map((at) => ((at - first.beganAt) / 1000).toFixed(1))
        report(
          `run ${run} of ${RUNS}: first batch after ${batch} of ${all} s; second run ${second.bytes} of ${first.bytes} bytes`
        )
      }
    } finally {
      await benchNet.down()
    }
    return runs
  }
}

/**
 * Generates a dataset with the example's program and returns its directory. Each run uses a different seed, so none of
 * the files is cached.
 */
async function makeDataset(benchNet: BenchTestnet, run: number): Promise<string> {
  const output = join(benchNet.folder, `made-${run}`)
  await swarmRun(benchNet, ['--working-dir', EXAMPLE, '--output', output, '--', 'python', 'make.py', String(run)])
  const [provider = ''] = readdirSync(output).filter((name) => name !== 'log.txt')
  const shards = join(output, provider, 'corpus')
  const datasetDir = join(benchNet.folder, `set-${run}`)
  mkdirSync(datasetDir)
  for (const name of readdirSync(shards))
    for (let copy = 0; copy < COPIES; copy++) linkSync(join(shards, name), join(datasetDir, `${copy}-${name}`))
  return datasetDir
}

async function limitUplink({ requester }: BenchTestnet): Promise<void> {
  const qdisc = ['tc', 'qdisc', 'add', 'dev', 'eth0', 'root', 'tbf', 'rate', RATE, 'burst', '256kb', 'latency', '200ms']
  const [file = '', ...args] = inNamespace(requester.namespace, qdisc)
  await command(file, args)
}

function writeProgram({ folder }: BenchTestnet): string {
  const dir = join(folder, 'program')
  mkdirSync(dir, { recursive: true })
  writeFileSync(join(dir, 'main.py'), PROGRAM)
  return dir
}

interface ReadResult {
  /** When the transfer began, by the wall clock. */
  beganAt: number
  /** When the program had its first batch. */
  batchAt: number
  /** When the lead had the complete dataset. */
  endedAt: number
  /** Bytes that the members fetched. */
  bytes: number
}

async function readOnce(benchNet: BenchTestnet, datasetDir: string): Promise<ReadResult> {
  await waitUntilIdle(benchNet)
  const args = ['--nodes', '2', '--data', `corpus=${datasetDir}`, '--working-dir', writeProgram(benchNet), '--json']
  const { job, log } = await swarmRun(benchNet, [
    ...args,
    '--output',
    join(benchNet.folder, 'results'),
    '--',
    'python',
    '-c',
    PROGRAM
  ])
  rmSync(join(benchNet.folder, 'results'), { recursive: true, force: true })
  const completionEvents = await benchNet.events.until('both members to have the set', job, (events) => {
    const found = events.filter(({ event }) => event === 'data:complete')
    return found.length === 2 ? found : undefined
  })
  const lead = benchNet.events.of(job).find(({ event }) => event === 'program:running')?.node
  const leadEvent = completionEvents.find(({ node }) => node === lead) ?? (completionEvents[0] as LogEvent)
  const [, batchAt] = /first batch at (\d+)/.exec(log) ?? []
  if (batchAt === undefined) throw new Error(`the program reported no batch:\n${log.slice(-2000)}`)
  benchNet.events.forget(job)
  const bytes = completionEvents.reduce((sum, { fetchedBytes }) => sum + Number(fetchedBytes), 0)
  return { beganAt: leadEvent.t - Number(leadEvent['ms']), batchAt: Number(batchAt), endedAt: leadEvent.t, bytes }
}

/** Runs the command `swarm run`, and returns the job and all output. */
async function swarmRun({ requester }: BenchTestnet, args: readonly string[]): Promise<{ job: string; log: string }> {
  const flags = ['run', '--cpus', '1', '--memory', `${MEMORY_MIB}MiB`, '--requirements', REQUIREMENTS, '-y']
  const [file = '', ...argv] = inNamespace(requester.namespace, [process.execPath, cliMain, ...flags, ...args])
  const child = spawn(file, argv, {
    cwd: ROOT,
    env: testnetEnvironment(requester.env),
    stdio: ['ignore', 'pipe', 'pipe'],
    timeout: RUN_TIMEOUT_MS
  })
  let log = ''
  for (const stream of [child.stdout, child.stderr])
    stream.setEncoding('utf8').on('data', (text: string) => {
      log += text
    })
  const code = await new Promise<number>((resolve, reject) =>
    child.once('error', reject).once('close', (status) => resolve(status ?? -1))
  )
  if (code !== 0) throw new Error(`a run exited with code ${code}:\n${log.slice(-2000)}`)
  return { job: /j-[0-9a-f]{16}/.exec(log)?.[0] ?? '', log }
}
