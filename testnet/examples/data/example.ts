import { readdirSync } from 'node:fs'
import { join } from 'node:path'
import { responseJson } from '../../../node/app/http/client.ts'
import type { Example, StepRun } from '../runner/definition.ts'
import type { ExampleNetwork } from '../runner/network.ts'
import { command } from '../../local/command.ts'
import type { NodePlan } from '../../local/plan.ts'
import { inNamespace, until } from '../../local/process.ts'
import type { JobDataView } from '../../../node/files/data/schema.ts'

interface Result {
  members: number
  rows: number
  first_batch_s: number
  /** The fraction of the dataset that had been downloaded when the first batch was read. */
  here_at_first_batch: number
  /** Total time in seconds. */
  all_s: number
  accuracy: number
}

const SEED = '7'
const ROWS = 24 * 20_000
/**
 * The requester's uplink limit until the first batch. The burst lets 3 of the 24 shards through at once, and the rest
 * would take four minutes. Even on a busy machine, Ray Data starts before then.
 */
const SLOW_RATE = { rate: '2mbit', burst: '8mb' }
/** The uplink limit from the first batch on, when the slow link has served its purpose. */
const FASTER_RATE = { rate: '64mbit', burst: '256kb' }
const runArgs = (...args: string[]): string[] => [
  'run',
  '--memory',
  '1500MiB',
  '--requirements',
  'requirements.txt',
  ...args
]
const generatedDir = ({ scratch }: ExampleNetwork): string => join(scratch, 'made')

/** The directory of shards, inside the results of the provider that generated them. */
function corpusDir(network: ExampleNetwork): string {
  const [provider = ''] = readdirSync(generatedDir(network)).filter((name) => name !== 'log.txt')
  return join(generatedDir(network), provider, 'corpus')
}

const trainArgs = (network: ExampleNetwork): string[] =>
  runArgs('--nodes', '2', '--data', `corpus=${corpusDir(network)}`, '--', 'python', 'train.py', SEED)

/** The total bytes that the members downloaded, how many of those came from other members, and the dataset's size. */
async function downloadStats({
  network,
  jobs
}: StepRun): Promise<{ bytes: number; fromMembers: number; size: number }> {
  const job = jobs.at(-1) ?? ''
  const pollProgress = async () => {
    // The `story` route returns a job's timeline.
    const timeline = await responseJson(network.client.jobs[':job'].story.$get({ param: { job } }))
    const { data } = timeline as { data: JobDataView[] }
    const progresses = data.flatMap(({ members }) => members.flatMap(({ progress }) => progress ?? []))
    return progresses.length === 2 ? { progresses, size: data[0]?.sizeBytes ?? 0 } : undefined
  }
  // A busy member may respond too late, so poll.
  const { progresses, size } = await until('both members to report their download progress', pollProgress)
  return {
    bytes: progresses.reduce((sum, { fetchedBytes }) => sum + fetchedBytes, 0),
    fromMembers: progresses.reduce((sum, { fromMembersBytes }) => sum + fromMembersBytes, 0),
    size
  }
}

async function limitUplink(node: NodePlan, action: 'add' | 'change', { rate, burst }: typeof SLOW_RATE): Promise<void> {
  // Keep the queue short, so that messages between the nodes are not delayed.
  await runQdisc(node, action, 'tbf', 'rate', rate, 'burst', burst, 'limit', '128kb')
}

async function runQdisc({ namespace }: NodePlan, action: 'add' | 'change' | 'del', ...limit: string[]): Promise<void> {
  const [file = '', ...args] = inNamespace(namespace, ['tc', 'qdisc', action, 'dev', 'eth0', 'root', ...limit])
  await command(file, args)
}

/** Two providers train on the requester's dataset while it is still streaming in. */
export const example: Example = {
  about:
    'A Parquet dataset on the requester’s disk streams to two providers while they train; the second run has it cached',
  network: { providers: 2 },
  steps: [
    {
      name: 'make',
      args: (network) => runArgs('--output', generatedDir(network), '--', 'python', 'make.py', SEED),
      check: ({ network }, expect) => {
        const shards = readdirSync(corpusDir(network)).filter((name) => name.endsWith('.parquet'))
        expect('24 shards were downloaded', shards.length === 24, shards.join(' '))
      }
    },
    {
      name: 'train',
      before: async ({ requester }) => await limitUplink(requester, 'add', SLOW_RATE),
      faults: [
        {
          when: { event: 'job:progress' },
          do: async ({ requester }) => await limitUplink(requester, 'change', FASTER_RATE),
          what: `the requester's bandwidth is now ${FASTER_RATE.rate}`
        }
      ],
      args: trainArgs,
      check: async (step, expect) => {
        const result = step.json('result.json') as Result
        expect(
          'every row was read once, by two members',
          result.rows === ROWS && result.members === 2,
          JSON.stringify(result)
        )
        expect('training started before the download finished', result.here_at_first_batch < 1, JSON.stringify(result))
        expect('the model learned', result.accuracy > 0.9, String(result.accuracy))
        const { bytes, fromMembers, size } = await downloadStats(step)
        expect('each member has the whole dataset', bytes >= 2 * size, `${bytes} of ${2 * size} bytes`)
        expect('each member downloaded a part from the other', fromMembers > size / 4, `${fromMembers} bytes`)
      }
    },
    {
      name: 'again',
      args: trainArgs,
      check: async (step, expect) => {
        expect('every row was read', (step.json('result.json') as Result).rows === ROWS)
        const { bytes, size } = await downloadStats(step)
        expect('the second run downloaded nothing', bytes <= 0.01 * size, `${bytes} bytes`)
      }
    },
    {
      name: 'show',
      before: async ({ requester }) => await runQdisc(requester, 'del'),
      args: async ({ client }) => [
        'job',
        'show',
        (await responseJson(client.jobs.$get({ query: { limit: '1' } }))).jobs[0]?.job ?? ''
      ]
    }
  ]
}
