import { hash, randomBytes } from 'node:crypto'
import { once } from 'node:events'
import {
  appendFileSync,
  existsSync,
  lstatSync,
  lutimesSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  utimesSync,
  writeFileSync
} from 'node:fs'
import { createServer } from 'node:http'
import type { ServerHttp2Stream } from 'node:http2'
import { join } from 'node:path'
import { Readable } from 'node:stream'
import { buffer } from 'node:stream/consumers'
import test, { type ExecutionContext } from 'ava'
import { SNAPSHOTS_FOLDER } from '../../files/archive/ignore-files.ts'
import { createSettledCheck } from '../../files/settled.ts'
import { scratch } from '../../files/data/_sets.ts'
import { forwardToNode } from './host.ts'
import { KnownDigests } from './known-digests.ts'
import { SnapshotStore } from './snapshot-store.ts'
import { Upload } from './upload.ts'

const NEXT_WEEK = Date.now() + 7 * 86_400_000

async function openStore(t: ExecutionContext) {
  const root = await scratch(t)
  const dir = await scratch(t)
  const store = new SnapshotStore(root)
  await store.open()
  const send = async (text: string, time = 1000, meanwhile = (_file: string) => {}, isData = false) => {
    writeFileSync(join(dir, 'file'), text)
    utimesSync(join(dir, 'file'), time, time)
    const upload = new Upload(root)
    const data = isData ? [{ name: 'set', path: join(dir, 'file') }] : []
    const body = { command: ['true'], source: { dir }, data, env: {}, output: join(dir, 'out') }
    await upload.add(body)
    const missing = await store.begin(upload.snapshots)
    meanwhile(join(dir, 'file'))
    if (await upload.send(body, missing, store.receive.bind(store))) await store.begin(upload.snapshots)
    return { ids: Object.keys(upload.snapshots), missing, file: join(body.source.dir, 'file') }
  }
  return { root, dir, store, send, list: (folder = SNAPSHOTS_FOLDER) => readdirSync(join(root, folder)) }
}

const accept = async () => ({ owner: '/v1/maps/each' })

test('a touched or reverted file gets its new time, keeps its snapshot and is not uploaded again', async (t) => {
  const { store, send } = await openStore(t)
  const { ids, file } = await send('one')
  await store.submit(accept)
  t.notDeepEqual((await send('two')).ids, ids)
  await store.submit(accept)
  for (const time of [2000.0625, 500]) {
    t.deepEqual(await send('one', time), { ids, file, missing: [] })
    await store.submit(accept)
    t.is(lstatSync(file).mtimeMs, time * 1000)
  }
})

const CHANGES: Array<{ what: string; before?: string; change: (file: string) => void; sent?: string }> = [
  { what: 'grows', change: (file) => appendFileSync(file, ' more'), sent: 'one' },
  { what: 'gets its first line', before: '', change: (file) => appendFileSync(file, 'line'), sent: '' },
  { what: 'is truncated', change: (file) => writeFileSync(file, ''), sent: '' },
  { what: 'is rewritten', change: (file) => writeFileSync(file, 'another'), sent: 'another' },
  { what: 'is deleted', change: (file) => rmSync(file) }
]

for (const { what, before = 'one', change, sent } of CHANGES)
  test(`a file that ${what} during the upload stops it only if it is data`, async (t) => {
    const { store, send, list } = await openStore(t)
    await t.throwsAsync(send(before, 1000, change, true))
    const { file } = await send(before, 1000, change)
    await store.submit(accept)
    t.is(existsSync(file) ? readFileSync(file, 'utf8') : undefined, sent)
    t.is(list('claims').length, 1)
    const unchanged = await send(before)
    await store.submit(accept)
    t.is(readFileSync(unchanged.file, 'utf8'), before)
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
  await send('one')
  await store.submit(accept)
  const { ids } = await send('two')
  await store.submit(accept)
  await store.sweep(async () => 'running')
  t.is(list().length, 2)
  await store.sweep(async () => 'idle', { now: NEXT_WEEK })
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

/** A project with small files around one of several chunks. */
async function openProject(t: ExecutionContext) {
  const { root, dir, store } = await openStore(t)
  const files = { a: randomBytes(10), b: Buffer.alloc(0), c: randomBytes(700_000), d: randomBytes(2000) }
  for (const [name, bytes] of Object.entries(files)) writeFileSync(join(dir, name), bytes)
  const begin = async (digests?: KnownDigests) => {
    const upload = new Upload(root, { digests })
    const body = { command: ['true'], source: { dir }, env: {}, output: join(dir, 'out') }
    await upload.add(body)
    return { upload, body, missing: await store.begin(upload.snapshots) }
  }
  return { root, dir, store, files, begin }
}

test('files share one request, and one that has changed does not affect those after it', async (t) => {
  const { dir, store, files, begin } = await openProject(t)
  const { upload, body, missing } = await begin()
  rmSync(join(dir, 'a'))
  writeFileSync(join(dir, 'c'), 'shorter')
  let requests = 0
  await upload.send(body, missing, async (content) => {
    requests += 1
    return await store.receive(content)
  })
  t.is(requests, 2, 'the second is for the copy of c')
  await store.begin(upload.snapshots)
  await store.submit(accept)
  t.deepEqual(
    readdirSync(body.source.dir).map((name) => [name, readFileSync(join(body.source.dir, name))]),
    Object.entries({ b: files.b, c: Buffer.from('shorter'), d: files.d })
  )
})

test('an upload that breaks off resumes with the first file that is not whole', async (t) => {
  const { dir, store, begin } = await openProject(t)
  const { upload, body, missing } = await begin()
  const receiveHalf = async (content: Readable) =>
    await store.receive(Readable.from([(await buffer(content)).subarray(0, 400_000)]))
  await t.throwsAsync(upload.send(body, missing, receiveHalf))
  t.deepEqual(
    (await begin()).missing.map(({ path }) => path),
    [join(dir, 'c'), join(dir, 'd')]
  )
})

test('a known digest is not taken for a file that was rewritten with the same size and time', async (t) => {
  const { root, dir, store, files, begin } = await openProject(t)
  const digestsAt = (nowAt: number): KnownDigests => new KnownDigests(join(root, 'digests'), nowAt)
  const send = async (digests: KnownDigests): Promise<unknown[]> => {
    const { upload, body, missing } = await begin(digests)
    await upload.send(body, missing, store.receive.bind(store))
    return missing.map(({ sha256 }) => sha256)
  }
  const file = join(dir, 'd')
  utimesSync(file, 1000, 1000)
  await send(digestsAt(Date.now()))
  const stamped = lstatSync(file)
  t.is(digestsAt(Date.now()).get(stamped), undefined, 'a fresh file can change without a new stamp')
  await send(digestsAt(NEXT_WEEK))
  t.is(
    digestsAt(NEXT_WEEK).get(stamped),
    createSettledCheck(NEXT_WEEK)(file, stamped) ? hash('sha256', files.d) : undefined
  )
  const rewritten = randomBytes(files.d.length)
  // The ctime advances in ticks.
  while (lstatSync(file).ctimeMs === stamped.ctimeMs) {
    writeFileSync(file, rewritten)
    utimesSync(file, 1000, 1000)
  }
  t.deepEqual(await send(digestsAt(NEXT_WEEK)), [hash('sha256', rewritten)])
})

test('the files of the last four jobs stay untouched for a re-run, but not for ever', async (t) => {
  const { store, send, list } = await openStore(t)
  const sweep = async (now: number): Promise<void> => await store.sweep(async () => 'gone', { now, keepsSpare: true })
  let endedAt = Date.now()
  const run = async (text: string): Promise<{ ids: string[]; ctimeMs: number }> => {
    const { ids, file } = await send(text)
    await store.submit(accept)
    const { ctimeMs } = lstatSync(file)
    await sweep(++endedAt)
    return { ids, ctimeMs }
  }
  const first = await run('one')
  await run('two')
  const later = [await run('three'), await run('four')]
  t.deepEqual(await run('one'), first)
  later.push(await run('five'))
  t.deepEqual(list().toSorted(), [first, ...later].flatMap(({ ids }) => ids).toSorted())
  await sweep(NEXT_WEEK)
  t.deepEqual([...list(), ...list('cache'), ...list('claims')], [])
})

test('a workload keeps its snapshot if the link breaks as the node accepts it', async (t) => {
  const { root, store, send, list } = await openStore(t)
  const { ids } = await send('one')
  const stream = Readable.from([Buffer.from('{}')], { autoDestroy: false }) as ServerHttp2Stream
  stream.respond = () => {
    throw new Error('the link is broken')
  }
  const node = createServer(({ url }, response) => {
    if (url === '/v1/status') response.end('{}')
    else stream.destroy().once('close', () => response.end('{"name":"each"}'))
  })
  t.teardown(() => node.close().closeAllConnections())
  const socket = join(root, 'api.sock')
  await once(node.listen(socket), 'listening')
  await t.throwsAsync(
    forwardToNode({ socket, store, stream, method: 'POST', url: new URL('http://localhost/v1/maps') })
  )
  await store.close()
  await store.sweep(async () => 'running', { now: NEXT_WEEK })
  t.deepEqual(list(), ids)
})
