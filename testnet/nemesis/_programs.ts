/** Programs whose results hold each ID below `count` once. */
import { cpSync, mkdirSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'

export interface Program {
  /** Its second word is a file in `programs/`. */
  command: [string, string, ...string[]]
  /** Matches the files with the IDs, at any depth of the result. */
  results: string
  nodes: 1 | 2
  flags: string[]
  count: number
  /** The shortest time for a step. All steps together must outlast the faults. */
  stepMs: number
  requirements?: string
  usesRay?: boolean
  /** Its tasks write results on Ray's workers, so losing one may end the job with 125. */
  writesOnWorkers?: boolean
  /** The further files of its project, by their paths. */
  inputs?: (count: number) => Record<string, string>
  /** It is wrong after `kill -9` and a local rerun, so Swarm may end it loudly. */
  isWrongLocally?: boolean
  /** It always has a half-written file, for which each backup first waits a minute. */
  delaysBackups?: boolean
  /** Its files soon exceed the limit of a backup, so it may lose any progress. */
  outgrowsBackup?: boolean
}

const SMALL = ['--ray=none', '--cpus=0.1', '--memory=400MB']
const LARGE = ['--cpus=1', '--memory=3GB']
const RAY_EXTRAS = join(import.meta.dirname, 'requirements.txt')

function single(name: string, results: string): Program {
  return { command: ['python', 'trial_single.py', name], results, nodes: 1, flags: SMALL, count: 600, stepMs: 300 }
}

function files(name: string, results = 'results.csv'): Program {
  return { ...single(name, results), command: ['python', 'trial_files.py', name] }
}

function shards(name: string, results: string): Program {
  return { ...single(name, results), command: ['python', 'trial_files.py', name, results] }
}

function ranks(name: string, file: string, ...more: string[]): Program {
  const flags = [...SMALL, '--per-node', ...more]
  const results = file.replace('RANK', '?')
  return { command: ['python', 'trial_ranks.py', name, file], results, nodes: 2, flags, count: 1200, stepMs: 300 }
}

function ray(name: string, results: string): Program {
  const flags = [...LARGE, '--env=RAY_DEDUP_LOGS=0']
  return { command: ['python', 'trial_ray.py', name], results, nodes: 2, flags, count: 600, stepMs: 500, usesRay: true }
}

function inbox(count: number): Record<string, string> {
  return Object.fromEntries(Array.from({ length: count }, (_, id) => [`inbox/${id}`, `${id}\n`]))
}

export const SINGLE = {
  'open-csv': single('open_csv', 'results.csv'),
  'out-and-state': single('out_and_state', 'out/*.txt'),
  'consumed-inputs': { ...single('consumed_inputs', 'results.csv'), inputs: inbox },
  'four-writers': { ...single('four_writers', 'out/*.txt'), stepMs: 600, isWrongLocally: true, delaysBackups: true },
  'large-jsonl': single('large_jsonl', 'rows.jsonl'),
  restless: { ...single('restless', 'results.csv'), count: 60_000, stepMs: 3 },
  sqlite: single('sqlite', 'results.db'),
  'swarm-output': single('swarm_output', 'results.csv')
} satisfies Record<string, Program>

/** Their state is more than the contents of closed files. */
export const FILES = {
  'open-shard': shards('shards_and_markers', 'out/shard-*.csv'),
  'open-weights': shards('shards_and_position', 'checkpoints/model-*.pt'),
  'open-log': shards('shards_and_position', 'run-*.log'),
  'skip-existing': files('skip_existing', 'out/*.txt'),
  'skip-nonempty': files('skip_nonempty', 'out/*.txt'),
  mapped: files('mapped'),
  'mapped-and-closed': files('mapped_and_closed'),
  'pid-names': { ...files('pid_names', 'part-*.csv'), count: 2400 },
  'pid-lock': files('pid_lock'),
  'hard-link': files('hard_link'),
  'marker-directories': files('marker_directories'),
  'dot-cache': files('dot_cache'),
  'file-to-directory': { ...files('file_to_directory'), inputs: () => ({ state: 'none\n' }) },
  'directory-to-link': { ...files('directory_to_link'), inputs: () => ({ 'state/done.txt': '0\n' }) }
} satisfies Record<string, Program>

export const PROGRAMS = {
  ...SINGLE,
  ...FILES,
  'outgrown-array': { ...files('outgrown_array'), outgrowsBackup: true },
  'ranks-own-files': ranks('lockstep', 'rankRANK.jsonl'),
  'ranks-one-name': ranks('lockstep', 'rows.jsonl', '--shared=none'),
  'ranks-copies': ranks('lockstep', 'rankRANK.jsonl', '--shared=none'),
  'ranks-shared': ranks('lockstep', 'parts/rankRANK.jsonl', '--shared=parts'),
  'ranks-markers': ranks('markers', 'rankRANK.csv'),
  'ray-tasks': { ...ray('tasks', 'out/*.txt'), count: 300, writesOnWorkers: true },
  'ray-data': {
    ...ray('data', 'table/*.json'),
    count: 100,
    stepMs: 2000,
    requirements: RAY_EXTRAS,
    writesOnWorkers: true
  },
  'ray-tune': { ...ray('search', 'results.csv'), stepMs: 1000, requirements: RAY_EXTRAS },
  trainer: {
    command: ['torchrun', 'trial_trainer.py'],
    results: 'results.csv',
    nodes: 2,
    flags: [...LARGE, '--per-node'],
    count: 800,
    stepMs: 400,
    requirements: join(import.meta.dirname, '../examples/launchers/requirements.txt')
  }
} satisfies Record<string, Program>

export type ProgramName = keyof typeof PROGRAMS

export function writeProject(dir: string, { command, inputs, count }: Program): void {
  for (const file of ['trial_steps.py', command[1]])
    cpSync(join(import.meta.dirname, 'programs', file), join(dir, file))
  for (const [path, text] of Object.entries(inputs?.(count) ?? {})) {
    mkdirSync(dirname(join(dir, path)), { recursive: true })
    writeFileSync(join(dir, path), text)
  }
}
