import { readdirSync } from 'node:fs'
import { join } from 'node:path'
import { answer } from '../../../node/app/http/client.ts'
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
  here_at_first_batch: number
  all_s: number
  accuracy: number
}

const SEED = '7'
const ROWS = 24 * 20_000
/**
 * The requester's line until the first batch. Three of the 24 shards leave at once, and the others take four minutes.
 * Even on a busy machine, Ray Data begins before that.
 */
const SLOW_RATE = { rate: '2mbit', burst: '8mb' }
/** Rate from the first batch on, when the slow line has served its purpose. */
const FASTER_RATE = { rate: '64mbit', burst: '256kb' }
const run = (...args: string[]): string[] => [
  'run',
  '--memory',
  '1500MiB',
  '--requirements',
  'requirements.txt',
  ...args
]
const madeIn = ({ scratch }: ExampleNetwork): string => join(scratch, 'made')

/** The folder with the shards. It is in the results of the provider that made them. */
function corpus(network: ExampleNetwork): string {
  const [provider = ''] = readdirSync(madeIn(network)).filter((name) => name !== 'log.txt')
  return join(madeIn(network), provider, 'corpus')
}

const train = (network: ExampleNetwork): string[] =>
  run('--nodes', '2', '--data', `corpus=${corpus(network)}`, '--', 'python', 'train.py', SEED)

/** Bytes that the members fetched in total, the part that came from other members, and the size of the data set. */
async function fetched({ network, jobs }: StepRun): Promise<{ bytes: number; fromMembers: number; size: number }> {
  const job = jobs.at(-1) ?? ''
  const ask = async () => {
    const story = await answer(network.client.jobs[':job'].story.$get({ param: { job } }))
    const { data } = story as { data: JobDataView[] }
    const progresses = data.flatMap(({ members }) => members.flatMap(({ progress }) => progress ?? []))
    return progresses.length === 2 ? { progresses, size: data[0]?.sizeBytes ?? 0 } : undefined
  }
  // A busy member may answer too late, and is asked again.
  const { progresses, size } = await until('both members to report their download progress', ask)
  return {
    bytes: progresses.reduce((sum, { fetchedBytes }) => sum + fetchedBytes, 0),
    fromMembers: progresses.reduce((sum, { fromMembersBytes }) => sum + fromMembersBytes, 0),
    size
  }
}

async function shape(node: NodePlan, how: 'add' | 'change', { rate, burst }: typeof SLOW_RATE): Promise<void> {
  // A short queue, so that what the nodes say to each other is not late.
  await onLine(node, how, 'tbf', 'rate', rate, 'burst', burst, 'limit', '128kb')
}

async function onLine({ namespace }: NodePlan, how: 'add' | 'change' | 'del', ...limit: string[]): Promise<void> {
  const [file = '', ...args] = inNamespace(namespace, ['tc', 'qdisc', how, 'dev', 'eth0', 'root', ...limit])
  await command(file, args)
}

/** Two providers train on a data set of the requester while it arrives. */
export const example: Example = {
  about:
    'A Parquet dataset on the requester’s disk streams to two providers while they train; the second run has it cached',
  network: { providers: 2 },
  steps: [
    {
      name: 'make',
      args: (network) => run('--output', madeIn(network), '--', 'python', 'make.py', SEED),
      check: ({ network }, expect) => {
        const shards = readdirSync(corpus(network)).filter((name) => name.endsWith('.parquet'))
        expect('24 shards were downloaded', shards.length === 24, shards.join(' '))
      }
    },
    {
      name: 'train',
      before: async ({ requester }) => await shape(requester, 'add', SLOW_RATE),
      faults: [
        {
          when: { event: 'job:progress' },
          do: async ({ requester }) => await shape(requester, 'change', FASTER_RATE),
          what: `the requester's bandwidth is now ${FASTER_RATE.rate}`
        }
      ],
      args: train,
      check: async (step, expect) => {
        const result = step.json('result.json') as Result
        expect(
          'every row was read once, by two members',
          result.rows === ROWS && result.members === 2,
          JSON.stringify(result)
        )
        expect('training started before the download finished', result.here_at_first_batch < 1, JSON.stringify(result))
        expect('the model learned', result.accuracy > 0.9, String(result.accuracy))
        const { bytes, fromMembers, size } = await fetched(step)
        expect('each member has the whole dataset', bytes >= 2 * size, `${bytes} of ${2 * size} bytes`)
        expect('each member downloaded a part from the other', fromMembers > size / 4, `${fromMembers} bytes`)
      }
    },
    {
      name: 'again',
      args: train,
      check: async (step, expect) => {
        expect('every row was read', (step.json('result.json') as Result).rows === ROWS)
        const { bytes, size } = await fetched(step)
        expect('the second run downloaded nothing', bytes <= 0.01 * size, `${bytes} bytes`)
      }
    },
    {
      name: 'show',
      before: async ({ requester }) => await onLine(requester, 'del'),
      args: async ({ client }) => [
        'job',
        'show',
        (await answer(client.jobs.$get({ query: { limit: '1' } }))).jobs[0]?.job ?? ''
      ]
    }
  ]
}
