/**
 * `small_files_s`: `swarm run` from its start to its exit, for a job that uploads 5,000 new files of 1 kB and returns a copy
 * of each. `small_files_over_tar` divides it by `tar cz | tar xz` of the upload and of the result, in the same round.
 * `small_files_time_growth`, `small_files_memory_growth`: the time and the nodes' peak memory with ten times as many files,
 * over those with 5,000.
 */
import { execFile } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { mkdirSync, mkdtempSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { whyNot } from '../../../node/machine/privileged/_lab.ts'
import { inNamespace, SWARM, testnetEnvironment } from '../../../testnet/local/process.ts'
import { type Bench, median } from '../bench.ts'
import { type BenchTestnet, startBenchTestnet, waitUntilIdle } from '../bench-testnet.ts'

const FILES = 5000
const ROUNDS = [FILES, FILES, FILES]
const GROWTH = 10
const FILE_BYTES = 1000
const FILES_IN_FOLDER = 100
const RUN_LIMIT_MS = 300_000
/** How long to wait for an idle machine. On a busy one only the ratios mean something. */
const IDLE_WAIT_MS = 5000

interface Round {
  swarmS: number
  tarS: number
  peakMib: number
}

const missing: Bench['missing'] = async () => (await whyNot()) || undefined

export const bench: Bench = {
  measurements: [
    { name: 'small_files_s', unit: 's', better: 'less' },
    { name: 'small_files_over_tar', unit: 'ratio', goal: 5, better: 'less' }
  ],
  missing,
  run: async (report) => {
    const rounds = await runRounds(ROUNDS, report)
    return {
      small_files_s: rounds.map(({ swarmS }) => swarmS),
      small_files_over_tar: rounds.map(({ swarmS, tarS }) => swarmS / tarS)
    }
  }
}

export const growthBench: Bench = {
  measurements: [
    { name: 'small_files_time_growth', unit: 'ratio', goal: GROWTH, better: 'less' },
    { name: 'small_files_memory_growth', unit: 'ratio', goal: GROWTH, better: 'less' }
  ],
  missing,
  run: async (report) => {
    const rounds = await runRounds([...ROUNDS, GROWTH * FILES], report)
    const large = rounds.pop() as Round
    return {
      small_files_time_growth: [large.swarmS / median(rounds.map(({ swarmS }) => swarmS))],
      small_files_memory_growth: [large.peakMib / median(rounds.map(({ peakMib }) => peakMib))]
    }
  }
}

async function runRounds(fileCounts: readonly number[], report: (line: string) => void): Promise<Round[]> {
  const world = await startBenchTestnet({ providers: 1, cpus: 1, memoryMib: 1024 })
  try {
    // The nodes load their code for jobs.
    await runRound(world, FILES_IN_FOLDER)
    const rounds: Round[] = []
    for (const files of fileCounts) {
      const round = await runRound(world, files)
      const { swarmS, tarS, peakMib } = round
      report(`${files} files: ${swarmS.toFixed(2)} s, tar ${tarS.toFixed(2)} s; both nodes ${peakMib.toFixed(0)} MiB`)
      rounds.push(round)
    }
    return rounds
  } finally {
    await world.down()
  }
}

/** Its files stay until the end, because ext4 can be slow to create files where others were just deleted. */
async function runRound(world: BenchTestnet, files: number): Promise<Round> {
  const { requester, testnet } = world
  const cwd = mkdtempSync(join(world.folder, 'round-'))
  const timed = async ([file = '', ...args]: string[]): Promise<number> => {
    const startMs = performance.now()
    await promisify(execFile)(file, args, { cwd, env: testnetEnvironment(requester.env), timeout: RUN_LIMIT_MS })
    return (performance.now() - startMs) / 1000
  }
  const shell = async (script: string): Promise<number> => await timed(['bash', '-eo', 'pipefail', '-c', script])
  fill(join(cwd, 'project', 'in'), files)
  await waitUntilIdle(world, AbortSignal.timeout(IDLE_WAIT_MS)).catch(() => {})
  const tarS = await shell('mkdir up down; tar cz -C project . | tar xz -C up; tar cz -C up . | tar xz -C down')
  // Otherwise the sync of the result would write these files too.
  await shell('sync -f .')
  const flags = ['-y', '--ray', 'none', '--cpus', '1', '--memory', '1GiB', '--working-dir', 'project']
  const argv = [SWARM, 'run', ...flags, '--output', 'results', '--', 'cp', '-r', 'in', 'out']
  const swarmS = await timed(inNamespace(requester.namespace, argv))
  await shell('diff -rq project/in results/*/out')
  const peakMib = [requester, ...world.providers].reduce((sum, node) => sum + peakMibOf(testnet.pid(node)), 0)
  return { swarmS, tarS, peakMib }
}

function fill(folder: string, files: number): void {
  for (let index = 0; index < files; index++) {
    const inner = join(folder, `folder-${Math.floor(index / FILES_IN_FOLDER)}`)
    if (index % FILES_IN_FOLDER === 0) mkdirSync(inner, { recursive: true })
    writeFileSync(join(inner, `file-${index}.txt`), randomBytes(FILE_BYTES / 2).toString('hex'))
  }
}

function peakMibOf(pid: number): number {
  return Number(/VmHWM:\s*(\d+)/.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))?.[1]) / 1024
}
