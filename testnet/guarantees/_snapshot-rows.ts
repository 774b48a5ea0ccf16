/** How each workload is submitted for the snapshot table. Where it can, it makes a job only after its user's edits. */
import { FILE, type WorkloadName } from './_workloads.ts'

export interface Submission {
  /** The arguments of `swarm`, and the content of `FILE` if they name it. */
  args: string[]
  file?: object
  /** Commands after the edits. */
  later?: string[][]
  /** How often `report_inputs.py` runs. */
  runs: number
  /** The command that shows it as JSON, without its name. */
  show: string[]
}

type Fields = Record<string, unknown>
type Submit = (name: string, job: Fields, blocker: string) => Submission

export const JOB = {
  command: 'python3 report_inputs.py',
  ray: 'none',
  cpus: 0.1,
  memory: '700MB',
  env: { FIELD: 'submitted' },
  envFile: 'variables.txt',
  requirements: 'packages.txt',
  data: { d: 'dataset' }
}

const PATIENCE = { wait: '1h', timeouts: { bids: '50s', start: '200s' } }
const FLAGS = [
  '--cpus=0.1',
  '--memory=700MB',
  '--env=FIELD=submitted',
  '--env-file=variables.txt',
  '--requirements=packages.txt',
  '--data=d=dataset'
]

function ofJob(file: Fields, runs = 1): Submission {
  return { args: ['run', FILE], file: { ...file, ...PATIENCE }, runs, show: ['job', 'show'] }
}

function ofPipeline(name: string, first: Fields, second: Fields): Submission {
  const steps = { first, second: { ...second, after: 'first' } }
  return { args: ['run', FILE], file: { name, steps }, runs: 2, show: ['pipeline', 'show'] }
}

export const SUBMISSIONS: Record<WorkloadName | 'waiting job' | 'map step', Submit> = {
  job: (name, job) => ofJob({ name, ...job }),
  'waiting job': (name, job, blocker) => ofJob({ name, ...job, after: blocker }),
  'per-node': (name, job) => ofJob({ name, ...job, nodes: 2, perNode: true }, 2),
  step: (name, job) => ofPipeline(name, job, job),
  'map step': (name, job) => ofPipeline(name, job, { ...job, map: 'inputs/*.txt' }),
  trial(name, job) {
    const search = { space: { rate: { type: 'log', min: 0.1, max: 1 } }, searcher: { name: 'random', seed: 1 } }
    const file = { name, job, ...search, metric: 'loss', trials: 2, parallel: 1 }
    return { args: ['tune', FILE], file, runs: 2, show: ['tune', 'show'] }
  },
  map: (name, { only }) => ({
    args: ['map', `--name=${name}`, `--only=${String(only)}`, ...FLAGS, 'piece', '--', JOB.command],
    runs: 1,
    show: ['map', 'show']
  }),
  service: (name, job) => ({
    args: ['serve', FILE],
    file: { name, job: { ...job, command: `${JOB.command} serve` } },
    later: ['0', '1'].map((replicas) => ['serve', 'scale', name, replicas]),
    runs: 1,
    show: ['serve', 'show']
  }),
  'fine-tuning': (name, { only }) => ({
    args: [
      'finetune',
      'hf:owner/model',
      'dataset/rows.txt',
      `--name=${name}`,
      `--only=${String(only)}`,
      ...FLAGS.filter((flag) => !flag.startsWith('--data')),
      '--epochs=1',
      '--wait=1h',
      '--timeout=start=200s'
    ],
    runs: 0,
    show: ['job', 'show']
  })
}
