import { readdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import test from 'ava'
import { scratch } from '../../files/data/_sets.ts'
import { DatasetUploads } from './dataset-uploads.ts'
import { type OwnerState, SnapshotStore } from './snapshot-store.ts'
import { Upload } from './upload.ts'

interface Case {
  title: string
  state: OwnerState
  isRequested: boolean
  /** A running job has the same file in its working directory. */
  isShared?: true
  isGone: boolean
}

const OWNER = '/v1/maps/each'
const CASES: Case[] = [
  { title: 'stays cached if nobody asks', state: 'gone', isRequested: false, isGone: false },
  { title: 'is deleted on request', state: 'gone', isRequested: true, isGone: true },
  { title: 'stays for running work', state: 'running', isRequested: true, isGone: false },
  { title: 'stays for work that can resume', state: 'idle', isRequested: true, isGone: false },
  { title: 'stays for other work with its files', state: 'gone', isRequested: true, isShared: true, isGone: false }
]

for (const { title, state, isRequested, isShared, isGone } of CASES)
  test(`the host's copy of a dataset ${title}`, async (t) => {
    const root = await scratch(t)
    const dir = await scratch(t)
    const store = new SnapshotStore(root)
    const uploads = new DatasetUploads(store)
    await store.open()
    writeFileSync(join(dir, 'file'), 'secret')
    const submit = async (owner: string, isData: boolean): Promise<void> => {
      const upload = new Upload(root)
      const data = isData ? [{ name: 'corpus', path: dir }] : []
      const body = { command: ['true'], source: { dir: isData ? '' : dir }, data, env: {}, output: join(dir, 'out') }
      await upload.add(body)
      const missing = await store.begin(upload.snapshots)
      await uploads.record(upload.datasets, 1)
      await upload.send(body, missing, store.receive.bind(store))
      await store.submit(async () => ({ owner }))
    }
    await submit(OWNER, true)
    if (isShared) await submit('/v1/maps/other', false)

    await store.sweep(async (owner) => (owner === OWNER ? state : 'running'))
    t.like(await uploads.review('corpus', isRequested, 2), [
      {
        fromAt: 1,
        goneAt: isGone ? 2 : undefined,
        owners: isShared ? ['/v1/maps/other'] : state === 'gone' ? [] : [OWNER]
      }
    ])
    t.is(readdirSync(join(root, 'cache')).length === 0, isGone)
    t.deepEqual(await uploads.review('other', true), [])

    // A deferred request is remembered.
    await store.sweep(async () => 'gone')
    await uploads.review('corpus', false)
    t.is(readdirSync(join(root, 'cache')).length === 0, isRequested)
  })
