/** Every kind of workload, and how its user starts and stops it. Each guarantee is tested with all of them. */
export interface Work {
  name: string
  /** Starts it in this subdirectory, with `--repository`. */
  subdir?: string
  /** One argument. Fine-tuning runs its own program instead. */
  command: string
  /** The inputs of a map. Default: one. */
  pieces?: string[] | undefined
  /** A variable that it takes from the shell. */
  variable?: string
  /** As in a job file. */
  fields: Record<string, string | number | boolean>
}

export interface Workload {
  /** Its directory in `node/workloads/`. */
  directory?: string
  /** Default: 1. */
  nodes?: number
  /** The arguments of `swarm`, and the content of `FILE` if they name it. */
  start: (work: Work) => { args: string[]; file?: object }
  /** The arguments before its name. */
  stop: string[]
}

export const FILE = 'workload.yaml'
export const EXAMPLES = 'examples.jsonl'

const TABLE = {
  job: {
    start: (work) => ({ args: ['run', ...flagsOf(work), '--', work.command] }),
    stop: ['cancel']
  },
  'per-node': {
    nodes: 2,
    start: (work) => ({ args: ['run', '--nodes=2', '--per-node', '--ray=none', ...flagsOf(work), '--', work.command] }),
    stop: ['cancel']
  },
  step: {
    directory: 'pipelines',
    start(work) {
      // With a reader, the step's provider would keep its result too.
      const reader = { command: 'ls', data: { input: `job:${work.name}` } }
      return { args: ['run', FILE], file: { name: work.name, steps: { [work.name]: jobOf(work), reader } } }
    },
    stop: ['pipeline', 'stop']
  },
  trial: {
    directory: 'studies',
    start(work) {
      const search = { space: { rate: { type: 'log', min: 0.1, max: 1 } }, searcher: { name: 'random', seed: 1 } }
      return { args: ['tune', FILE], file: { name: work.name, job: jobOf(work), ...search, metric: 'loss', trials: 1 } }
    },
    stop: ['tune', 'stop']
  },
  map: {
    directory: 'maps',
    start(work) {
      const { pieces = ['piece'] } = work
      if (!('maxTime' in work.fields)) return { args: ['map', ...flagsOf(work), ...pieces, '--', work.command] }
      // `swarm map` has no --max-time, but the map of a pipeline has the field.
      const [name, step = ''] = work.name.split(/-(.*)/)
      return { args: ['run', FILE], file: { name, steps: { [step]: { map: 'piece', ...jobOf(work) } } } }
    },
    stop: ['map', 'stop']
  },
  service: {
    directory: 'serving',
    start: (work) => ({ args: ['serve', ...flagsOf(work), '--', work.command] }),
    stop: ['serve', 'stop']
  },
  'fine-tuning': {
    directory: 'fine-tuning',
    start: (work) => ({
      args: ['finetune', 'hf:owner/model', EXAMPLES, '--epochs=1000', '--requirements=none', ...flagsOf(work)]
    }),
    stop: ['cancel']
  }
} satisfies Record<string, Workload>

export type WorkloadName = keyof typeof TABLE
export const WORKLOADS: Record<WorkloadName, Workload> = TABLE

/** The other directories of `node/workloads/`, and why they need no rows. */
export const WITHOUT_JOBS: Record<string, string> = {
  base: 'code that workloads share',
  batches: 'sends requests to a service',
  'client-files': 'stores files',
  list: 'lists the other workloads',
  openai: 'has only routes'
}

function flagsOf({ name, variable, fields }: Work): string[] {
  return Object.entries<Work['fields'][string]>({ name, ...(variable && { env: variable }), ...fields }).map(
    ([field, value]) =>
      `--${value === false ? 'no-' : ''}${field.replace(/[A-Z]/g, '-$&').toLowerCase()}${typeof value === 'boolean' ? '' : `=${value}`}`
  )
}

function jobOf({ command, variable, fields }: Work): object {
  return { command, ray: 'none', ...(variable && { env: { [variable]: null } }), ...fields }
}
