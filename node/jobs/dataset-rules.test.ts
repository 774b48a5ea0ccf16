import test from 'ava'
import { jobAddress } from '../files/data/address.ts'
import { NO_SECRET_RULES } from './_no-dataset-rules.ts'
import { type JobWithRules, rulesOfJob } from './people/audience-rules.ts'
import { DatasetGuard, type DatasetGuardOptions } from './running/requester/dataset-guard.ts'
import type { SentInputs } from './running/requester/lineage.ts'

const contacts = { mine: ['me'], friends: { a: 'anna', b: 'ben' }, banned: [] }
const rulesOf = (job: JobWithRules) => rulesOfJob(job, { contacts, setting: '', self: 'me', isProvider: true })
const SCANS = { name: 'scans', path: '/scans', only: 'friends' }
const OPEN = { name: 'open', path: '/open' }
const BOUND = ['saved', 'reported', 'tracked']

/** A guard of one running job. `done` lists what it has done to that job. */
function open({ only = 'anyone', view = {}, origin = {}, uses = [OPEN, SCANS] }) {
  const done: string[] = []
  const job = { job: 'job', name: 'train', phase: 'running', startedAt: 1, members: [], ...view }
  let record: object = { origin }
  const save = async (next: object) => {
    record = next
    done.push('saved')
  }
  const guard = new DatasetGuard({
    rulesOf,
    secrets: NO_SECRET_RULES,
    parts: {
      config: { dataDir: '/nonexistent' },
      library: { names: () => [OPEN, SCANS] },
      files: { get: () => record, save },
      people: { contacts, only: 'mine', checkRule: (text: string) => rulesOf({ only: text }) },
      interpreter: {
        state: { requester: { jobs: { job: { spec: { only: rulesOf({ only }) } } } } },
        report: () => done.push('reported')
      }
    },
    node: { jobs: () => [job], job: () => job, stop: async () => done.push('stopped'), findNamed: async () => 'job' },
    lineage: {
      datasetsOf: async ({ origin: sent, data = [], image }: SentInputs) => {
        const paths = [...(sent?.paths ?? []), ...data.map(({ root }) => root), image?.root]
        return uses.filter(({ path }) => paths.includes(path) || sent?.jobs?.includes('job'))
      },
      datasetsOfJob: async () => uses,
      track: async () => done.push('tracked'),
      trackImage: async () => done.push('image tracked'),
      trackEarlier: async () => {},
      recognizer: { remember: async () => {} }
    }
  } as unknown as DatasetGuardOptions)
  return { guard, done }
}

test('a workload inherits the rule of a dataset by its name, its path, an image or a result', async (t) => {
  for (const inputs of [
    { data: [{ name: 'scans' }] },
    { data: [{ name: 'x', path: '/scans' }] },
    { data: [{ name: 'x', path: jobAddress('train') }] },
    { image: '/scans' }
  ]) {
    const { guard, done } = open({})
    t.like(await guard.check({ only: 'anna', ...inputs }), { audience: ['a'], inheritedAudience: ['me', 'a', 'b'] })
    t.is((await guard.check({})).audience, undefined)
    t.deepEqual(done, ['image tracked'])
  }
})

test('a workload without --only keeps the current setting', (t) => {
  const { guard } = open({})
  t.deepEqual(guard.rulesToStore({}), { setting: 'mine' })
  t.is(guard.rulesToStore({ only: 'anna' }).setting, '')
  t.throws(() => guard.rulesToStore({ only: 'typo' }))
})

test('a restricted file is sent only into a job whose present and possible providers may have it', async (t) => {
  for (const [job, options, path, expected] of [
    ['job', { only: 'anna' }, '/scans', BOUND],
    ['job', {}, '/open', ['saved', 'tracked']],
    ['job', {}, '/scans', /allows other providers/],
    ['job', { only: 'anna', view: { members: [{ peer: 'former friend' }] } }, '/scans', /allows other providers/],
    [undefined, {}, '/open', []],
    [undefined, {}, '/scans', /another node would not know/]
  ] as const) {
    const { guard, done } = open(options)
    const admitted = guard.admit(job, [path])
    await (expected instanceof RegExp ? t.throwsAsync(admitted, { message: expected }) : admitted)
    t.deepEqual(done, expected instanceof RegExp ? [] : [...expected])
  }
})

const LATE_RULE: Array<[title: string, job: Parameters<typeof open>[0], done: string[], isStopped?: boolean]> = [
  ['only reports a running program', {}, BOUND, false],
  ['stops a job that has not started', { view: { startedAt: undefined } }, [...BOUND, 'stopped'], true],
  ['stops a replica', { origin: { isReplica: true } }, [...BOUND, 'stopped'], true],
  ['binds a job that satisfies it', { only: 'anna' }, BOUND],
  ['binds the result of a finishing job', { view: { phase: 'finishing' } }, BOUND],
  ['skips an ended job', { view: { phase: 'ended' } }, []],
  ['skips a job that waits for another', { view: { waitsFor: [] } }, []],
  ['skips a job without the dataset', { uses: [OPEN] }, []]
]

for (const [title, job, expected, isStopped] of LATE_RULE)
  test(`a new rule ${title}`, async (t) => {
    const { guard, done } = open(job)
    t.deepEqual(await guard.apply('unknown'), [])
    t.deepEqual(await guard.apply('scans'), isStopped === undefined ? [] : [{ job: 'job', name: 'train', isStopped }])
    t.deepEqual(done, expected)
  })
