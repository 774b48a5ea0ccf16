import { appendFile, copyFile, readdir, readFile, stat, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { buffer } from 'node:stream/consumers'
import test from 'ava'
import { fetchFile } from '../blob/single-file/fetch-file.ts'
import type { FetchEvent } from '../blob/fetch-types.ts'
import { StreamSource } from '../blob/stream-source.ts'
import { BlobKind } from '../blob/wire.ts'
import { allowAll, blobs, bytes, folder, JOB, refuseAll, startNetwork } from './_network.ts'
import type { DownloadListeners } from './client.ts'
import { outputFolderName } from './output-folder.ts'
import { UsageFeed } from '../../core/usage/feed.ts'
import { Meter } from '../../core/usage/meter.ts'
import { PairFeed } from './pair-feed.ts'
import { LiveLog } from '../logs/live-log.ts'
import { checkRequest, sendLine, StreamReader } from './wire.ts'

const OWNER = `${JOB}/1`
const quiet = (): AbortSignal => AbortSignal.timeout(30_000)

test.serial('a blob arrives complete and verified, an empty one too', async (t) => {
  const { store, add } = await blobs(t)
  const { client, servers } = await startNetwork(t, [{ blobs: store }])
  const dir = await folder(t)
  for (const length of [0, 1, 3_000_000]) {
    const blob = await add(bytes(length), OWNER)
    const file = join(dir, String(length))
    await client.fetchBlob({ kind: 'blob', job: JOB, attempt: 1, blob }, [servers[0]!.self], file, quiet())
    t.true((await readFile(file)).equals(await readFile(store.path(blob.sha256))))
  }
})

test.serial(
  'a file counts as fetched once its reader closes the stream, not when the last byte was sent',
  async (t) => {
    const { store, add } = await blobs(t)
    const { servers, served, openBlobStream } = await startNetwork(t, [{ blobs: store }])
    const blob = await add(bytes(3_000_000), OWNER)
    const scope = { kind: BlobKind.blob, job: JOB, attempt: 1 }
    const source = new StreamSource({ peer: servers[0]!.self, scope, open: openBlobStream })
    await fetchFile({ blob, sources: [source], file: join(await folder(t), 'file'), signal: quiet() })
    t.false(served[0]!.wasFetched(blob), 'its stream is open')
    source.close()
    while (!served[0]!.wasFetched(blob)) await new Promise((resolve) => setImmediate(resolve))
  }
)

test.serial('a download keeps right chunks of a partial file and fetches wrong ones again', async (t) => {
  const { store, add } = await blobs(t)
  const { client, servers, events } = await startNetwork(t, [{ blobs: store }, { blobs: store }])
  const content = bytes(2_500_000)
  const blob = await add(content, OWNER)
  const file = join(await folder(t), 'part')
  const fetch = async (count: number): Promise<void> => {
    const holders = servers.slice(0, count).map(({ self }) => self)
    await client.fetchBlob({ kind: 'blob', job: JOB, attempt: 1, blob }, holders, file, quiet())
    t.true((await readFile(file)).equals(content))
  }
  await writeFile(file, content.subarray(0, 1_500_000))
  await fetch(1)
  await writeFile(file, Buffer.concat([bytes(1_500_000), content.subarray(1_500_000)]))
  await fetch(2)
  await writeFile(file, bytes(4_000_000))
  await fetch(2)
  t.deepEqual(events, [], 'no holder is accused')
})

test.serial('a download continues where its connection was cut', async (t) => {
  const { store, add } = await blobs(t)
  const { servers, streams, openBlobStream } = await startNetwork(t, [{ blobs: store }])
  const content = bytes(8_000_000)
  const blob = await add(content, OWNER)
  const file = join(await folder(t), 'part')
  const scope = { kind: BlobKind.blob, job: JOB, attempt: 1 }
  const source = new StreamSource({ peer: servers[0]!.self, isComplete: true, scope, open: openBlobStream })
  let arrived = 0
  const onEvent = ({ type }: FetchEvent): void => {
    if (type === 'chunk' && ++arrived === 1) streams[0]!.abort(new Error('cut by the test'))
  }
  await fetchFile({ blob, sources: [source], file, signal: quiet(), onEvent })
  source.close()
  t.true((await readFile(file)).equals(content))
  t.true(streams.length >= 2)
})

test.serial('a holder that sends wrong bytes is replaced, and never believed alone', async (t) => {
  const honest = await blobs(t)
  const lying = await blobs(t)
  const content = bytes(300_000)
  const blob = await honest.add(content, OWNER)
  const fake = await lying.add(bytes(300_000), OWNER)
  await copyFile(lying.store.path(fake.sha256), join(lying.store.dir, 'fake'))
  await lying.store.adopt(join(lying.store.dir, 'fake'), blob, OWNER, Date.now())
  const isAccused = Promise.withResolvers<void>()
  const { client, servers, events } = await startNetwork(t, [
    { blobs: lying.store },
    { blobs: honest.store, reachable: isAccused.promise }
  ])
  const [liar, other] = servers.map(({ self }) => self)
  const file = join(await folder(t), 'part')
  const fetching = client.fetchBlob({ kind: 'blob', job: JOB, attempt: 1, blob }, [liar!, other!], file, quiet())
  while (events.length === 0) await new Promise((resolve) => setImmediate(resolve))
  isAccused.resolve()
  await fetching
  t.true((await readFile(file)).equals(content))
  t.like(events, [{ event: 'transfer:liar', peer: liar, sha256: blob.sha256 }])
  await t.throwsAsync(
    client.fetchBlob({ kind: 'blob', job: JOB, attempt: 1, blob }, [liar!], join(await folder(t), 'part'), quiet()),
    { code: 'digest' }
  )
})

test.serial('a reader gets a large file while it arrives, and an error at the end of a wrong one', async (t) => {
  t.plan(7)
  const { store, add } = await blobs(t)
  const { client, servers, events } = await startNetwork(t, [{ blobs: store }])
  const content = bytes(40_000_000)
  const blob = await add(content, OWNER)
  const fetch = async (file: string, listeners: DownloadListeners): Promise<void> =>
    await client.fetchBlob({ kind: 'blob', job: JOB, attempt: 1, blob }, [servers[0]!.self], file, quiet(), listeners)
  const dir = await folder(t)
  const chunks: Buffer[] = []
  const arrivedAtRead: number[] = []
  let arrived = 0
  await fetch(join(dir, 'right'), {
    onBytes: (length) => (arrived += length),
    async read(arriving) {
      for await (const chunk of arriving) {
        chunks.push(chunk)
        arrivedAtRead.push(arrived)
      }
    }
  })
  t.true(Buffer.concat(chunks).equals(content))
  t.true(arrivedAtRead[0]! < content.length)

  await fetch(join(dir, 'unread'), { read: () => Promise.reject(new Error('the reader fails')) })
  t.true((await readFile(join(dir, 'unread'))).equals(content))

  await writeFile(store.path(blob.sha256), 'spoiled', { flag: 'r+' })
  const read = async (arriving: AsyncIterable<Buffer>) =>
    void (await t.throwsAsync(buffer(arriving), { code: 'digest' }))
  await t.throwsAsync(fetch(join(dir, 'wrong'), { read }), { code: 'digest' })
  t.like(events, [{ event: 'transfer:liar', peer: servers[0]!.self }])
  t.deepEqual(await readdir(dir), ['right', 'unread'])
})

test.serial('a holder that offers more than was agreed is refused before its bytes', async (t) => {
  const { store, add } = await blobs(t)
  const blob = await add(bytes(2_000), OWNER)
  const { client, servers } = await startNetwork(t, [{ blobs: store }])
  const agreed = { ...blob, sizeBytes: 1_000 }
  await t.throwsAsync(
    client.fetchBlob(
      { kind: 'blob', job: JOB, attempt: 1, blob: agreed },
      [servers[0]!.self],
      join(await folder(t), 'part'),
      quiet()
    ),
    { code: 'digest', message: /has 2000 bytes/ }
  )
})

test.serial('a peer that is not a member is refused everything, and cannot tell what exists', async (t) => {
  const { store, add } = await blobs(t)
  const blob = await add(bytes(10), OWNER)
  const { client, servers } = await startNetwork(t, [{ blobs: store, access: refuseAll, env: { SECRET: 'x' } }])
  const from = servers[0]!.self
  const file = join(await folder(t), 'part')
  for (const kind of ['work', 'blob'] as const) {
    await t.throwsAsync(client.fetchBlob({ kind, job: JOB, attempt: 1, blob }, [from], file, quiet()), {
      code: 'refused'
    })
  }
  await t.throwsAsync(client.fetchEnv(from, JOB, 1, quiet()), { code: 'refused' })
  await t.throwsAsync(client.followLog(from, JOB, 1, 0, quiet()).next(), { code: 'refused' })
  await t.throwsAsync(client.dashboard(from, JOB, 1, quiet()), { code: 'refused' })
  t.is(
    await stat(file).then(
      () => true,
      () => false
    ),
    false
  )
})

test.serial(
  'members say which wheels they have and serve them, and a peer that is no member learns nothing',
  async (t) => {
    const { store, add } = await blobs(t)
    const blob = await add(bytes(3_000_000), OWNER)
    const wheel = { ...blob, file: store.path(blob.sha256) }
    const { client, servers } = await startNetwork(t, [{}, { wheel }, { wheel, access: refuseAll }])
    const peers = servers.map(({ self }) => self)
    const scope = { job: JOB, attempt: 1 }
    const holders = await client.wheelHolders(scope, ['ab'.repeat(32), blob.sha256], peers, quiet())
    t.deepEqual(holders, new Map([[blob.sha256, [peers[1]!]]]))
    const file = join(await folder(t), 'file')
    await client.fetchBlob({ kind: 'wheel', ...scope, blob }, holders.get(blob.sha256) ?? [], file, quiet())
    t.true((await readFile(file)).equals(await readFile(wheel.file)))
    const refused = client.fetchBlob({ kind: 'wheel', ...scope, blob }, peers.slice(2), `${file}2`, quiet())
    await t.throwsAsync(refused, { code: 'refused' })
  }
)

test.serial('a blob of another attempt is not served under this one', async (t) => {
  const { store, add } = await blobs(t)
  const blob = await add(bytes(10), `${JOB}/2`)
  const { client, servers } = await startNetwork(t, [{ blobs: store, access: allowAll }])
  const signal = AbortSignal.timeout(1_000)
  await t.throwsAsync(
    client.fetchBlob(
      { kind: 'blob', job: JOB, attempt: 1, blob },
      [servers[0]!.self],
      join(await folder(t), 'part'),
      signal
    )
  )
})

test.serial('a client gets variables and spans', async (t) => {
  const { client, servers } = await startNetwork(t, [{ env: { A: '1', B: 'zwei' } }])
  t.deepEqual(await client.fetchEnv(servers[0]!.self, JOB, 1, quiet()), { A: '1', B: 'zwei' })
  t.deepEqual(await client.fetchSpans(servers[0]!.self, JOB, 1, quiet()), [{ step: 'tunnel', startAt: 1, ms: 2 }])
})

test.serial('a growing log is streamed from any offset until it is complete', async (t) => {
  const file = join(await folder(t), 'log')
  await writeFile(file, 'first\n')
  const log = new LiveLog(file)
  const { client, servers } = await startNetwork(t, [{ log }])
  const seen: string[] = []
  const first = Promise.withResolvers<void>()
  const reading = (async () => {
    for await (const piece of client.followLog(servers[0]!.self, JOB, 1, 2, quiet())) {
      seen.push(piece.toString())
      first.resolve()
    }
  })()
  await first.promise
  await appendFile(file, 'second\n')
  log.wake()
  await appendFile(file, 'third\n')
  log.complete()
  await reading
  t.is(seen.join(''), 'rst\nsecond\nthird\n')
})

test.serial('a log throws if its connection is cut, so that nobody takes it for complete', async (t) => {
  const file = join(await folder(t), 'log')
  await writeFile(file, 'first\n')
  const { client, servers, streams } = await startNetwork(t, [{ log: new LiveLog(file) }])
  const pieces = client.followLog(servers[0]!.self, JOB, 1, 0, quiet())
  t.is((await pieces.next()).value?.toString(), 'first\n')
  streams[0]!.abort(new Error('cut by the test'))
  await t.throwsAsync(pieces.next())
})

test.serial('an invalid request is refused, and the next one is served', async (t) => {
  const { asker, client, servers } = await startNetwork(t, [{ env: { A: '1' } }])
  const to = servers[0]!.self
  for (const line of ['nonsense\n', '{"kind":"log"}\n', `${'x'.repeat(5000)}\n`, '[]\n', '\n']) {
    const stream = await asker.openStream(to)
    stream.send(Buffer.from(line))
    const answer = await new StreamReader(stream).json().catch(() => ({ ok: false }))
    t.is(answer.ok, false, line.slice(0, 20))
  }
  const unanswered = await asker.openStream(to)
  await sendLine(unanswered, { kind: 'log', job: JOB, attempt: 1, offset: 0 })
  t.like(await new StreamReader(unanswered).json(), { ok: false, code: 'gone' })
  t.deepEqual(await client.fetchEnv(to, JOB, 1, quiet()), { A: '1' })
})

test.serial('the folder for an output cannot be outside of the result', (t) => {
  const blob = { sha256: 'a'.repeat(64), sizeBytes: 1 }
  const names = ['..', '/etc', '../../x', '\u001b]0;x\u0007', '', 'log.txt'].flatMap((name) =>
    ['x/../..', '12D3KooWabcdef', 'a/b'].map((peer) => ({ name, peer, blob }))
  )
  for (const output of names) t.regex(outputFolderName(output, names), /^[A-Za-z0-9_][A-Za-z0-9._-]*$/)
})

test.serial('requests are checked field by field', (t) => {
  const good = { kind: 'log', job: JOB, attempt: 1, offset: 0 }
  t.deepEqual(checkRequest(good) as object, good)
  for (const bad of [
    { job: 'j-1' },
    { job: '../../etc' },
    { attempt: 0 },
    { attempt: 1.5 },
    { offset: -1 },
    { offset: '0' },
    { kind: 'nonsense' }
  ]) {
    t.throws(() => checkRequest({ ...good, ...bad }), { code: 'bad-request' }, JSON.stringify(bad))
  }
})

test.serial(
  'a requester hears how a member reaches the others, after each change and until its lease ends',
  async (t) => {
    const paths = new PairFeed()
    const { client, servers } = await startNetwork(t, [{ paths }, { paths, access: refuseAll }])
    const candidates = Array.from({ length: 20 }, (_, port) => ({ kind: 'lan' as const, address: '10.0.0.2', port }))
    const searching = { peer: 'bob', state: 'searching' as const, why: '', mtu: 0, candidates: [] }
    const heard: string[] = []
    paths.publish([searching])
    for await (const [pair] of client.followPaths(servers[0]!.self, JOB, 1, quiet())) {
      heard.push(`${pair?.state} ${pair?.candidates[pair.used ?? -1]?.port}`)
      if (heard.length > 1) continue
      paths.publish([{ ...searching, state: 'up', candidates, used: 19 }])
      paths.end()
    }
    t.deepEqual(heard, ['searching undefined', 'up 19'])
    await t.throwsAsync(client.followPaths(servers[1]!.self, JOB, 1, quiet()).next(), { code: 'refused' })
  }
)

test.serial('a requester hears how busy a member is, and a stranger does not', async (t) => {
  const meter = new Meter({ unit: 'GPU-a', model: 'rtx4090' })
  meter.add(Date.now(), { utilisationPct: 97 })
  const usage = new UsageFeed([meter], Date.now)
  usage.notify()
  usage.end()
  const { client, servers } = await startNetwork(t, [{ usage }, { usage, access: refuseAll }])
  const pieces = await Array.fromAsync(client.followUsage(servers[0]!.self, JOB, 1, quiet()))
  t.like(pieces, [{ meters: [{ unit: 'GPU-a', peak: { utilisationPct: 97 } }] }])
  await t.throwsAsync(client.followUsage(servers[1]!.self, JOB, 1, quiet()).next(), { code: 'refused' })
})
