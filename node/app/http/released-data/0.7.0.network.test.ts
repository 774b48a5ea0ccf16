/**
 * Opens the data folders of two nodes of release 0.7.0. Ann has agreed to send `notes/` and `RUN_MODE` to Olga, and has
 * run the job `asked` and the map `squares` on her machine. The job `queued` found that machine paused. It and the map
 * have copies of the dataset `records`, whose original is gone.
 */
import { globSync, readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import test from 'ava'
import { isNodeFileName } from '../../../core/state/node-files.ts'
import type { InPlaceSet } from '../../../files/data/in-place.ts'
import { clockOf, unpackOld } from '../../../jobs/_released.ts'
import { TestNetwork } from '../../../jobs/running/_network.ts'
import { partsOf } from '../../../jobs/running/deletion/_markers.ts'
import { isAllowed, readAnswers } from '../../submit/shell/consent.ts'
import { answered, openOld } from '../_released.ts'
import { callOperation } from '../client.ts'

const ROUTES = { ann: ['people', 'receipts', 'maps'], olga: ['people', 'receipts', 'provider/history'] }
const RECORDS = { '2026/b.csv': 'id,age\n2,51\n', 'a.csv': 'id,age\n1,34\n' }

for (const [name, paths] of Object.entries(ROUTES))
  test(`${name}'s node of 0.7.0 finds no damage, and keeps its ${paths.join(', ')}`, async (t) => {
    const dir = await unpackOld(t, '0.7.0')
    const dataDir = join(dir, name)
    const files = readdirSync(dataDir)
    const unknown = files.filter((file) => !isNodeFileName(file))
    t.deepEqual(unknown, [], 'state/node-files.ts has to list these, so that they are never uploaded')
    const { socket } = await openOld(t, '0.7.0', dataDir)
    for (const path of paths)
      t.like(
        await callOperation(socket, `GET /v1/${path}`, {}),
        answered(dir, `${name}-${path.replace('/', '-')}`),
        path
      )
    t.deepEqual(globSync(['**/*.damaged', 'recovered.json'], { cwd: dataDir }), [])
    const after = readdirSync(dataDir)
    const reset = files.filter((file) => file.endsWith('.json') && !after.includes(file))
    t.deepEqual(reset, [])
  })

test('a consent and a dataset rule of 0.7.0 allow what they allowed, and no more', async (t) => {
  const dir = await unpackOld(t, '0.7.0')
  const { socket } = await openOld(t, '0.7.0', join(dir, 'ann'))
  t.like(await callOperation(socket, 'GET /v1/data', {}), { sets: [{ name: 'records', only: 'friends' }] })
  const answers = readAnswers(join(dir, 'ann'))
  const allows = (kind: 'path' | 'variable', name: string, friend: string): boolean | undefined =>
    isAllowed(answers, {
      project: '/home/ann/project',
      kind,
      name,
      audience: { host: '', network: 'lab', names: [friend] }
    })
  t.true(allows('path', 'notes', 'olga'))
  t.true(allows('variable', 'RUN_MODE', 'olga'))
  t.is(allows('variable', 'RUN_MODE', 'ben'), undefined)
  t.is(allows('variable', 'OTHER', 'olga'), undefined)
})

test('a job that 0.7.0 queued has its copy of a dataset and its restrictions, and runs', async (t) => {
  // A provider's queue does not survive its restart, and the job may ask again only after a minute.
  t.timeout(240_000)
  const dir = await unpackOld(t, '0.7.0')
  const dataChecked = Promise.withResolvers<void>()
  async function program(print: (line: string) => Promise<void>): Promise<number> {
    await dataChecked.promise
    const [notes = ''] = globSync(join(dir, 'olga', 'double-*', 'work', 'notes', 'plan.txt'))
    await print(readFileSync(notes, 'utf8').trim())
    return 0
  }
  const network = await TestNetwork.create(t, { program }, { clock: clockOf('0.7.0') })
  await network.start('olga', 'provider', {}, { network: 'lab', dataDir: join(dir, 'olga') })
  const ann = await network.start('ann', 'requester', {}, { network: 'lab', dataDir: join(dir, 'ann') })
  const [{ job, restrictedBy, output }, ...ended] = answered(dir, 'ann-jobs').jobs
  for (const { job: other, outcome, members } of ended) t.like(ann.job(other), { outcome, members })
  t.like(ann.job(job), { restrictedBy })

  const { files, ownSets } = partsOf(ann)
  const set = (await ownSets.holding(job, files.get(job)!.data![0]!.manifest.sha256)) as InPlaceSet
  const chunks = await Promise.all(set.sealed.chunks.map(async ({ index }) => (await set.read(index))!))
  t.deepEqual(
    set.sealed.files.map(({ path }) => path),
    Object.keys(RECORDS)
  )
  t.is(String(Buffer.concat(chunks)), Object.values(RECORDS).join(''))
  dataChecked.resolve()

  await ann.wait(job)
  t.like(ann.job(job), { outcome: { cause: 'succeeded' } })
  t.is(readFileSync(join(output, 'log.txt'), 'utf8'), 'ignored by git\n')
})
