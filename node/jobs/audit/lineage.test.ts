import { realpath, symlink } from 'node:fs/promises'
import { join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { openStore } from '../../core/store/store.ts'
import { library, scratch, writeSet } from '../../files/data/_sets.ts'
import type { JobRecord } from '../../files/transfer/job-files.ts'
import { Lineage, originOf, type SentInputs } from '../running/requester/lineage.ts'

const SECRET = 'the scans of all patients'
const datasets = [{ name: 'scans' }]

/** A node with the restricted dataset `scans`. Its jobs download their results to `out/result`. */
async function open(t: ExecutionContext) {
  const dir = await realpath(await scratch(t))
  const at = (path: string) => join(dir, path)
  await writeSet(dir, {
    'scans/a': SECRET,
    'image/copy': SECRET,
    'image/Dockerfile': 'FROM scratch',
    'out/result': 'weights',
    'out/notes': 'notes',
    list: JSON.stringify([at('scans/a')])
  })
  const store = await openStore({ dir: await scratch(t) })
  t.teardown(async () => await store.close())
  const sets = await library(t)
  const scans = await sets.add('scans', at('scans'), 0, 'mine')
  const records = new Map<string, JobRecord>()
  const audited: string[] = []
  const lineage = new Lineage({
    store,
    library: sets,
    files: { get: (job: string) => records.get(job), jobs: () => [...records.keys()] },
    history: { get: async () => undefined, newestFirst: () => [] },
    trail: { update: async (job: string) => audited.push(job) },
    blobs: { path: () => '' },
    uploader: { assemble: async () => {} }
  } as unknown as ConstructorParameters<typeof Lineage>[0])
  const ran = (job: string, inputs: SentInputs): JobRecord => {
    const record = {
      job,
      archive: {},
      output: at('out'),
      unpacked: [{ folder: at('out/result') }],
      ...inputs
    } as JobRecord
    records.set(job, record)
    return record
  }
  const isRestricted = async (path: string) => (await lineage.datasetsOf({ origin: { paths: [at(path)] } })).length > 0
  return { at, lineage, ran, records, isRestricted, scans, audited, version: sets.version }
}

test("a dataset's rule follows copies, input lists, images and chains of jobs", async (t) => {
  const { at, lineage, ran, version } = await open(t)
  const data = [{ root: at('scans') }]
  ran('first', { data, origin: { jobs: ['second'] } })
  ran('second', { origin: { jobs: ['first'] } })
  ran('checked', { data, origin: { checkedWith: version } })
  const rows: Array<[SentInputs, via?: string]> = [
    [{ data }],
    [{ data: [{ root: at('image/copy') }], origin: { jobs: ['second'] } }, at('image/copy')],
    [{ origin: { inputList: at('list') } }, at('scans/a')],
    [{ image: { root: at('image'), name: 'image@1' } }, at('image/copy')],
    [{ image: { root: at('image/copy'), name: 'image@1' } }, at('image/copy')],
    [{ origin: { jobs: ['second'] } }, 'the result of second']
  ]
  for (const [inputs, via] of rows)
    t.deepEqual(await lineage.datasetsOf(inputs), [{ name: 'scans', only: 'mine', ...(via && { via }) }])
  t.deepEqual(await lineage.datasetsOf({ origin: { jobs: ['checked', 'unknown'] } }), [])
  const removed = [{ name: 'removed', only: 'anna' }]
  t.deepEqual(await lineage.datasetsOf({ datasets: removed }), removed)
})

test('a result is restricted until a job without the dataset replaces it, and in doubt its whole directory is', async (t) => {
  const { lineage, ran, records, isRestricted } = await open(t)
  await lineage.track(ran('first', { datasets }))
  t.true(await isRestricted('out/result'))
  t.false(await isRestricted('out/notes'))
  await lineage.track(ran('second', {}))
  t.false(await isRestricted('out/result'))
  records.delete('first')
  t.true(await isRestricted('out/notes'))
})

test("a workload's results, and files copied from a job, get the datasets that the job receives later", async (t) => {
  const { at, lineage, ran, isRestricted } = await open(t)
  const record = ran('job', { origin: { results: [at('out/result')] } })
  await lineage.track(record)
  await lineage.trackCopies(record, [at('out/notes')])
  ran('job', { datasets })
  for (const path of ['out/result', 'out/notes']) t.true(await isRestricted(path))
})

test('a dataset that is named later restricts earlier results', async (t) => {
  const { at, lineage, ran, isRestricted, scans, audited } = await open(t)
  ran('job', { data: [{ root: at('image') }] })
  await lineage.trackEarlier(scans)
  t.true(await isRestricted('out/result'))
  t.deepEqual(audited, ['job'])
})

test('a built image stays restricted after the data has left its directory', async (t) => {
  const { at, lineage, ran } = await open(t)
  const image = { root: at('image'), name: 'image@1' }
  await lineage.track(ran('job', { datasets, image }))
  await writeSet(image.root, { copy: '' })
  t.like(await lineage.datasetsOf({ image }), datasets)
  t.deepEqual(await lineage.datasetsOf({ image: { ...image, name: 'image@2' } }), [])
})

test("a job's origin has its source, and the targets of its symlinks", async (t) => {
  const { at } = await open(t)
  await symlink(at('scans'), at('link'))
  for (const [source, root, origin] of [
    [{ dir: '/work' }, 'link', { dirs: ['/work'], paths: [at('scans')] }],
    [{ dir: '' }, 'scans', { dirs: [] }],
    [{ archive: '/work.tar' }, 'scans', { archive: '/work.tar' }]
  ] as const)
    t.deepEqual(await originOf({ source } as Parameters<typeof originOf>[0], [{ root: at(root) }]), origin)
})
