/**
 * Opens the data folders of two nodes of release 0.6.0. Ann has run two jobs on Olga's machine, the second as a patch.
 * Two more have not started: `queued` is stored as a patch and found the machine busy, and `waiting` waits for it. All
 * have the same `weights*.bin`, and their own name in `note.txt`.
 */
import { hash } from 'node:crypto'
import { globSync, readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import test from 'ava'
import { isNodeFileName } from '../../../core/state/node-files.ts'
import { clockOf, unpackOld } from '../../../jobs/_released.ts'
import { TestNetwork } from '../../../jobs/running/_network.ts'
import { answered, openOld, printed } from '../_released.ts'
import { callOperation } from '../client.ts'

const ROUTES = { ann: ['people', 'receipts'], olga: ['people', 'receipts', 'provider/history'] }

for (const [name, paths] of Object.entries(ROUTES))
  test(`${name}'s node of 0.6.0 keeps its ${paths.join(', ')}`, async (t) => {
    const dir = await unpackOld(t, '0.6.0')
    const unknown = readdirSync(join(dir, name)).filter((file) => !isNodeFileName(file))
    t.deepEqual(unknown, [], 'store/node-files.ts has to list these, so that they are never uploaded')
    const { socket } = await openOld(t, '0.6.0', join(dir, name))
    for (const path of paths)
      t.like(
        await callOperation(socket, `GET /v1/${path}`, {}),
        answered(dir, `${name}-${path.replace('/', '-')}`),
        path
      )
  })

test('a job that 0.6.0 stored as a patch, and one that waits for it, run with the files of their submission', async (t) => {
  // A provider's queue does not survive its restart, and the job asks again only after a minute.
  t.timeout(240_000)
  const dir = await unpackOld(t, '0.6.0')
  const uploaded = (pattern: string): Buffer => {
    const files = globSync(join(dir, 'olga', 'double-*', 'work', pattern)).sort()
    return Buffer.concat(files.map((file) => readFileSync(file)))
  }
  async function program(print: (line: string) => Promise<void>): Promise<number> {
    await print(`${String(uploaded('note.txt'))}${hash('sha256', uploaded('weights*.bin'))}  -`)
    return 0
  }
  const network = await TestNetwork.create(t, { program }, { clock: clockOf('0.6.0') })
  await network.start('olga', 'provider', {}, { network: 'lab', dataDir: join(dir, 'olga') })
  const ann = await network.start('ann', 'requester', {}, { network: 'lab', dataDir: join(dir, 'ann') })
  const [waiting, queued, ...ended] = answered(dir, 'ann-jobs').jobs
  t.like(ann.job(waiting.job), { waitsFor: waiting.waitsFor })
  for (const { job, outcome, members } of ended) t.like(ann.job(job), { outcome, members })
  for (const { job, name, output } of [queued, waiting]) {
    await ann.wait(job)
    t.like(ann.job(job), { outcome: { cause: 'succeeded', detail: '' } }, name)
    t.is(readFileSync(join(output, 'log.txt'), 'utf8'), `${name}\n${printed(dir, 'weights.sha256')}\n`)
  }
})
