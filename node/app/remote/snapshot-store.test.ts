import { once } from 'node:events'
import {
  createReadStream,
  lstatSync,
  lutimesSync,
  mkdirSync,
  readdirSync,
  symlinkSync,
  utimesSync,
  writeFileSync
} from 'node:fs'
import { createServer } from 'node:http'
import type { ServerHttp2Stream } from 'node:http2'
import { join } from 'node:path'
import { Readable } from 'node:stream'
import test, { type ExecutionContext } from 'ava'
import { SNAPSHOTS_FOLDER } from '../../files/archive/ignore-files.ts'
import { scratch } from '../../files/data/_sets.ts'
import { forwardToNode } from './host.ts'
import { SnapshotStore } from './snapshot-store.ts'
import { Upload } from './upload.ts'

const NEXT_WEEK = Date.now() + 7 * 86_400_000

async function openStore(t: ExecutionContext) {
  const root = await scratch(t)
  const dir = await scratch(t)
  const store = new SnapshotStore(root)
  await store.open()
  const send = async (text: string, time = 1000) => {
    writeFileSync(join(dir, 'file'), text)
    utimesSync(join(dir, 'file'), time, time)
    const upload = new Upload(root)
    await upload.add({ command: ['true'], source: { dir }, env: {}, output: join(dir, 'out') })
    const missing = await store.begin(upload.snapshots)
    for (const file of missing) await store.receive(file, createReadStream(file.path))
    return { ids: Object.keys(upload.snapshots), missing }
  }
  return { root, dir, store, send, list: (folder = SNAPSHOTS_FOLDER) => readdirSync(join(root, folder)) }
}

test('a touched file keeps its snapshot and is not uploaded again', async (t) => {
  const { send } = await openStore(t)
  const { ids } = await send('one')
  t.deepEqual(await send('one', 2000), { ids, missing: [] })
  t.notDeepEqual((await send('two')).ids, ids)
})

test('directories and links keep their times, so that an unchanged project packs the same', async (t) => {
  const { root, dir, store, send } = await openStore(t)
  const folder = join(dir, 'folder')
  const link = join(folder, 'link')
  mkdirSync(folder)
  symlinkSync('../file', link)
  lutimesSync(link, 2000, 2000)
  lutimesSync(folder, 3000, 3000)
  const { ids } = await send('one')
  await store.submit(async () => ({ owner: '/v1/maps/each' }))
  const secondsOf = (path: string): number => lstatSync(join(root, SNAPSHOTS_FOLDER, ...ids, path)).mtimeMs / 1000
  t.deepEqual([join(dir, 'file'), link, folder].map(secondsOf), [1000, 2000, 3000])
})

test('a workload that has ended keeps only the snapshots of its last run', async (t) => {
  const { store, send, list } = await openStore(t)
  const accept = async () => ({ owner: '/v1/maps/each' })
  await send('one')
  await store.submit(accept)
  const { ids } = await send('two')
  await store.submit(accept)
  await store.sweep(async () => 'running')
  t.is(list().length, 2)
  await store.sweep(async () => 'idle', NEXT_WEEK)
  t.deepEqual(list(), ids)
  await store.sweep(async () => 'gone')
  t.deepEqual(list(), [])
})

test('an interrupted upload leaves its files for the next try, but no claim', async (t) => {
  const { store, send, list } = await openStore(t)
  await send('one')
  await store.close()
  t.deepEqual(list('claims'), [])
  t.deepEqual((await send('one')).missing, [])
})

test('a workload keeps its snapshot if the link breaks as the node accepts it', async (t) => {
  const { root, store, send, list } = await openStore(t)
  const { ids } = await send('one')
  const stream = Readable.from([Buffer.from('{}')], { autoDestroy: false }) as ServerHttp2Stream
  stream.respond = () => {
    throw new Error('the link is broken')
  }
  const node = createServer((_, response) => stream.destroy().once('close', () => response.end('{"name":"each"}')))
  t.teardown(() => node.close().closeAllConnections())
  const socket = join(root, 'api.sock')
  await once(node.listen(socket), 'listening')
  await t.throwsAsync(
    forwardToNode({ socket, store, stream, method: 'POST', url: new URL('http://localhost/v1/maps') })
  )
  await store.close()
  await store.sweep(async () => 'running', NEXT_WEEK)
  t.deepEqual(list(), ids)
})
