/** Programs whose results hold each ID below `count` once. */
import { join } from 'node:path'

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
  /** It gets a file for each ID in `inbox/`. */
  hasInbox?: boolean
}

const SMALL = ['--ray=none', '--cpus=0.1', '--memory=400MB']
const LARGE = ['--cpus=1', '--memory=3GB']
const RAY_EXTRAS = join(import.meta.dirname, 'requirements.txt')

function single(name: string, results: string): Program {
  return { command: ['python', 'trial_single.py', name], results, nodes: 1, flags: SMALL, count: 600, stepMs: 300 }
}

function ranks(file: string, ...more: string[]): Program {
  const flags = [...SMALL, '--per-node', ...more]
  const results = file.replace('RANK', '?')
  return { command: ['python', 'trial_ranks.py', file], results, nodes: 2, flags, count: 1200, stepMs: 300 }
}

function ray(name: string, results: string): Program {
  const flags = [...LARGE, '--env=RAY_DEDUP_LOGS=0']
  return { command: ['python', 'trial_ray.py', name], results, nodes: 2, flags, count: 600, stepMs: 500, usesRay: true }
}

export const SINGLE = {
  'open-csv': single('open_csv', 'results.csv'),
  'out-and-state': single('out_and_state', 'out/*.txt'),
  'consumed-inputs': { ...single('consumed_inputs', 'results.csv'), hasInbox: true },
  'four-writers': { ...single('four_writers', 'out/*.txt'), stepMs: 600 },
  'large-jsonl': single('large_jsonl', 'rows.jsonl'),
  restless: { ...single('restless', 'results.csv'), count: 60_000, stepMs: 3 },
  sqlite: single('sqlite', 'results.db'),
  'swarm-output': single('swarm_output', 'results.csv')
} satisfies Record<string, Program>

export const PROGRAMS = {
  ...SINGLE,
  'ranks-own-files': ranks('rankRANK.jsonl'),
  'ranks-one-name': ranks('rows.jsonl'),
  'ranks-shared': ranks('parts/rankRANK.jsonl', '--shared=parts'),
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
