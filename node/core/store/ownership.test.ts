import { readdirSync } from 'node:fs'
import test from 'ava'
import { folderWith, put } from './_files.ts'
import { checkOwnership, foreignNames, takeOwnership } from './ownership.ts'

test("the user's files under a node's names are refused, and nothing is written", (t) => {
  const folders = ['storage', 'work', 'images', 'store', 'host', 'slurm', 'environments', 'restoring']
  for (const path of [...folders.map((name) => `${name}/thesis`), 'people.json', 'events.ndjson', 'jobs']) {
    const dir = folderWith(t, path)
    for (const part of [undefined, 'slurm'] as const)
      t.throws(() => takeOwnership(dir, part), { code: 'ERR_STORE_FOREIGN' }, path)
    t.is(readdirSync(dir).length, 1)
  }
})

test('what precedes a first start is accepted, and vouches for nothing else', (t) => {
  const dir = folderWith(t, 'thesis', 'lost+found/', 'volumes/lost+found/', 'blobs/', 'host/doctor/')
  put(dir, 'config.json', 'networks.json', 'owner.json', 'node.log', 'failed-start.json')
  put(dir, 'identity.key', 'last-good/identity.key', 'people.json')
  for (const part of ['environments', 'slurm'] as const) {
    takeOwnership(dir, part)
    put(dir, `${part}/unfinished`)
  }
  t.deepEqual(foreignNames(dir), [])
  put(dir, 'saved/model', 'store/prices')
  t.deepEqual(foreignNames(dir), ['saved', 'store'])
})

test('a first start that crashed can be repeated', (t) => {
  const dir = folderWith(t)
  takeOwnership(dir)
  put(dir, 'store/LOCK', 'store.pid')
  t.notThrows(() => takeOwnership(dir))
})

test('the directory of an earlier release opens without its key, its store or its log, or before its first start', (t) => {
  const signs = ['identity.key', 'store/MANIFEST-000002', 'events.ndjson']
  for (const lost of signs)
    t.deepEqual(foreignNames(folderWith(t, 'jobs/a', ...signs.filter((sign) => sign !== lost))), [])
  t.deepEqual(foreignNames(folderWith(t, 'slurm/code/current', 'environments/ray-2.0-numpy-2.0-py3.12-x86_64/')), [])
})

test('it also opens if the store was moved away, and the log is elsewhere or the key is gone', (t) => {
  t.deepEqual(foreignNames(folderWith(t, 'jobs/a', 'identity.key', 'peers/MANIFEST-000002')), [])
  t.deepEqual(foreignNames(folderWith(t, 'jobs/a', 'events.ndjson', 'peers-lab/MANIFEST-000002')), [])
  t.deepEqual(foreignNames(folderWith(t, 'jobs/a', 'identity.key', 'peers/review')), ['jobs', 'peers'])
})

test('an interrupted restore is named as the cause', (t) => {
  t.throws(() => checkOwnership(folderWith(t, 'restoring/moving.json', 'blobs/a')), { message: /swarm restore/ })
})
