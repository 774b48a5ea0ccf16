/**
 * `small_files_s`: the end-to-end time of `swarm run` for a job that uploads 5,000 new files of 1 kB and returns a copy
 * of each.
 * `small_files_over_tar`: that time divided by the time of `tar cz | tar xz` for the upload and the result, in the same
 * round.
 * `small_files_time_growth`, `small_files_memory_growth`: the time and the nodes' peak memory with ten times as many
 * files, divided by the values for 5,000.
 */
import { execFile } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { mkdirSync, mkdtempSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { unavailableReason } from '../../../node/machine/privileged/_lab.ts'
import { inNamespace, SWARM, testnetEnvironment } from '../../../testnet/local/process.ts'
import { type Bench, median } from '../bench.ts'
import { type BenchTestnet, startBenchTestnet, waitUntilIdle } from '../bench-testnet.ts'

const FILES = 5000
const FILES_PER_ROUND = [FILES, FILES, FILES]
const GROWTH = 10
const FILE_BYTES = 1000
const FILES_IN_FOLDER = 100
const RUN_TIMEOUT_MS = 300_000
/** How long to wait for an idle machine. On a busy machine, only the ratios are meaningful. */
const IDLE_WAIT_MS = 5000

interface Round {
  swarmS: number
  tarS: number
  peakMib: number
}

const missing: Bench['missing'] = async () => (await unavailableReason()) || undefined

export const bench: Bench = {
  measurements: [
    { name: 'small_files_s', unit: 's', better: 'less' },
    { name: 'small_files_over_tar', unit: 'ratio', goal: 5, better: 'less' }
  ],
  missing,
  run: async (report) => {
    const rounds = await runRounds(FILES_PER_ROUND, report)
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
    const rounds = await runRounds([...FILES_PER_ROUND, GROWTH * FILES], report)
    const large = rounds.pop() as Round
    return {
      small_files_time_growth: [large.swarmS / median(rounds.map(({ swarmS }) => swarmS))],
      small_files_memory_growth: [large.peakMib / median(rounds.map(({ peakMib }) => peakMib))]
    }
  }
}

async function runRounds(fileCounts: readonly number[], report: (line: string) => void): Promise<Round[]> {
  const benchNet = await startBenchTestnet({ providers: 1, cpus: 1, memoryMib: 1024 })
  try {
    // A warm-up round, in which the nodes load their job code.
    await runRound(benchNet, FILES_IN_FOLDER)
    const rounds: Round[] = []
    for (const files of fileCounts) {
      const round = await runRound(benchNet, files)
      const { swarmS, tarS, peakMib } = round
      report(`${files} files: ${swarmS.toFixed(2)} s, tar ${tarS.toFixed(2)} s; both nodes ${peakMib.toFixed(0)} MiB`)
      rounds.push(round)
    }
    return rounds
  } finally {
    await benchNet.down()
  }
}

/**
 * Runs one round. Its files are kept until the benchmark ends, because ext4 can be slow to create files where others
 * were just deleted.
 */
async function runRound(benchNet: BenchTestnet, files: number): Promise<Round> {
  const { requester, testnet } = benchNet
  const cwd = mkdtempSync(join(benchNet.folder, 'round-'))
  const timed = async ([file = '', ...args]: string[]): Promise<number> => {
    const startMs = performance.now()
    await promisify(execFile)(file, args, { cwd, env: testnetEnvironment(requester.env), timeout: RUN_TIMEOUT_MS })
    return (performance.now() - startMs) / 1000
  }
  const shell = async (script: string): Promise<number> => await timed(['bash', '-eo', 'pipefail', '-c', script])
  writeRandomFiles(join(cwd, 'project', 'in'), files)
  await waitUntilIdle(benchNet, AbortSignal.timeout(IDLE_WAIT_MS)).catch(() => {})
  const tarS = await shell('mkdir up down; tar cz -C project . | tar xz -C up; tar cz -C up . | tar xz -C down')
  // Flush now. Otherwise Swarm's filesystem sync after the download would have to write these files too.
  await shell('sync -f .')
  const flags = ['-y', '--ray', 'none', '--cpus', '1', '--memory', '1GiB', '--working-dir', 'project']
  const argv = [SWARM, 'run', ...flags, '--output', 'results', '--', 'cp', '-r', 'in', 'out']
  const swarmS = await timed(inNamespace(requester.namespace, argv))
  await shell('diff -rq project/in results/*/out')
  const peakMib = [requester, ...benchNet.providers].reduce((sum, node) => sum + peakMibOf(testnet.pid(node)), 0)
  return { swarmS, tarS, peakMib }
}

function writeRandomFiles(folder: string, files: number): void {
  for (let index = 0; index < files; index++) {
    const subfolder = join(folder, `folder-${Math.floor(index / FILES_IN_FOLDER)}`)
    if (index % FILES_IN_FOLDER === 0) mkdirSync(subfolder, { recursive: true })
    writeFileSync(join(subfolder, `file-${index}.txt`), randomBytes(FILE_BYTES / 2).toString('hex'))
  }
}

function peakMibOf(pid: number): number {
  return Number(/VmHWM:\s*(\d+)/.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))?.[1]) / 1024
}
