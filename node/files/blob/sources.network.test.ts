/** Tests of both ways that chunks travel: libp2p streams, and HTTP on a connection that somebody else has made. */
import { once } from 'node:events'
import { createServer, request } from 'node:http'
import { type AddressInfo, connect, type Socket } from 'node:net'
import { copyFile, readFile } from 'node:fs/promises'
import ava from 'ava'
import type { ExecutionContext } from 'ava'
import { allowAll, blobs, bytes, folder, JOB, refuseAll, startNetwork } from '../transfer/_network.ts'
import { memoryBlob, type MemoryBlob, MemoryTarget } from './_sources.ts'
import { Bitfield } from './bitfield.ts'
import { BlobError, BlobErrorCode } from './errors.ts'
import { fetchBlob } from './fetch.ts'
import { fetchManifest } from './fetch-manifest.ts'
import { RemoteDataset, type ServedBlob } from './source.ts'
import { blobRoute } from './http-route.ts'
import { HttpSource } from './http-source.ts'
import { StreamSource } from './stream-source.ts'
import { fetchFile } from './single-file/fetch-file.ts'
import { BlobKind, decodeReply, decodeRequest, encodeReply, encodeRequest, readRanges, writeRanges } from './wire.ts'

/** One test after the other: nodes that all start at the same time use up the time that a fetch has. */
const test = ava.serial

const scope = { kind: BlobKind.data, job: JOB, attempt: 1 }
const quiet = (): AbortSignal => AbortSignal.timeout(30_000)
const large = (): MemoryBlob => memoryBlob({ a: Array.from({ length: 20 }, () => 300_000), b: [70_000] })

/** A holding in memory. It does not have the chunks in `missing`, and cannot read those in `broken`. */
function holding({ manifest, chunks }: MemoryBlob, missing: number[] = [], broken: number[] = []): ServedBlob {
  const have = Bitfield.full(chunks.length)
  for (const index of missing) have.unset(index)
  return {
    manifest: async () => manifest,
    bitfield: () => have,
    read: async (index) => {
      if (broken.includes(index)) throw new BlobError(BlobErrorCode.changed, 'a has changed since it was added')
      return have.has(index) ? chunks[index] : undefined
    }
  }
}

async function httpSource(t: ExecutionContext, given: ServedBlob, id = 'member') {
  const sockets: Socket[] = []
  const route = blobRoute(async (address) => (address === 'f'.repeat(64) ? undefined : given))
  const server = createServer((asked, response) => void route(asked, response)).listen(0, '127.0.0.1')
  await once(server, 'listening')
  const { port } = server.address() as AddressInfo
  const source = new HttpSource({
    id,
    connect: async () => {
      const socket = connect(port, '127.0.0.1')
      await once(socket, 'connect')
      sockets.push(socket)
      return socket
    }
  })
  t.teardown(() => {
    source.close()
    server.close()
  })
  return { source, sockets, port }
}

test('a manifest and its blob are fetched over one libp2p stream', async (t) => {
  const blob = large()
  const { servers, streams, openBlobStream } = await startNetwork(t, [{ data: holding(blob) }])
  const source = new StreamSource({ peer: servers[0]!.self, scope, open: openBlobStream })
  t.deepEqual((await fetchManifest(blob.manifest.digest, [source], quiet())).chunks, blob.manifest.chunks)
  const into = new MemoryTarget(blob.manifest)
  await fetchBlob({ manifest: blob.manifest, sources: [source], into, signal: quiet() }).done
  t.is(into.written.size, 21)
  t.is(streams.length, 1)
  source.close()
})

test('a stream that has closed before it is handed over is replaced', async (t) => {
  const blob = large()
  const { servers, streams, openBlobStream } = await startNetwork(t, [{ data: holding(blob) }])
  const open: typeof openBlobStream = async (peer, signal) => {
    const stream = await openBlobStream(peer, signal)
    if (streams.length === 1) stream.abort(new Error('cut by the test'))
    return stream
  }
  const source = new StreamSource({ peer: servers[0]!.self, scope, isComplete: true, open })
  const into = new MemoryTarget(blob.manifest)
  await fetchBlob({ manifest: blob.manifest, sources: [source], into, signal: quiet() }).done
  t.is(into.written.size, 21)
  t.is(streams.length, 2)
  source.close()
})

test('a source that nobody closes relays all chunks over one stream, and closes it when it is idle', async (t) => {
  const blob = large()
  const { servers, streams, openBlobStream } = await startNetwork(t, [{ data: holding(blob) }])
  const set = new RemoteDataset(
    blob.manifest,
    new StreamSource({ peer: servers[0]!.self, scope, open: openBlobStream })
  )
  const chunks = await Promise.all(blob.chunks.map(async (_, index) => await set.read(index)))
  t.true(Buffer.concat(chunks.map((chunk) => chunk!)).equals(Buffer.concat(blob.chunks)))
  t.is(streams.length, 1)
  await once(streams[0]!, 'close')
  t.is(streams[0]!.status, 'closed')
  t.is((await set.read(20))?.length, 70_000)
})

test('a peer with too many streams is busy, until some of them are closed', async (t) => {
  const blob = large()
  const { manifest } = blob
  const isFull = Promise.withResolvers<void>()
  const isReleased = Promise.withResolvers<void>()
  let served = 0
  const waitForRelease = async (): Promise<typeof manifest> => {
    if (++served === 16) isFull.resolve()
    await isReleased.promise
    return manifest
  }
  const { servers, openBlobStream } = await startNetwork(t, [{ data: { ...holding(blob), manifest: waitForRelease } }])
  const newSource = (): StreamSource => new StreamSource({ peer: servers[0]!.self, scope, open: openBlobStream })
  const sources = Array.from({ length: 16 }, newSource)
  // libp2p resets a new connection that begins with this many streams at once.
  await sources[0]!.have(manifest.digest, quiet())
  const asked = sources.map(async (source) => await source.manifest(manifest.digest, quiet()))
  await Promise.race([isFull.promise, ...asked])
  const late = newSource()
  await t.throwsAsync(late.manifest(manifest.digest, quiet()), { code: 'busy' })
  isReleased.resolve()
  await Promise.all(asked)
  for (const source of sources) source.close()
  t.is((await fetchManifest(manifest.digest, [late], quiet())).digest, manifest.digest)
  late.close()
})

test('a blob is fetched over a few HTTP connections that stay open', async (t) => {
  const blob = large()
  const { source, sockets } = await httpSource(t, holding(blob))
  t.deepEqual((await fetchManifest(blob.manifest.digest, [source], quiet())).chunks, blob.manifest.chunks)
  const into = new MemoryTarget(blob.manifest)
  await fetchBlob({ manifest: blob.manifest, sources: [source], into, signal: quiet() }).done
  t.is(into.written.size, 21)
  t.true(sockets.length <= 5, `${sockets.length} connections for 23 requests`)
})

test('two incomplete sources complete each other, and lost connections are made again', async (t) => {
  const blob = large()
  const even = Array.from({ length: 10 }, (_, at) => at * 2)
  const odd = even.map((index) => index + 1)
  const { servers, streams, openBlobStream } = await startNetwork(t, [{ data: holding(blob, even) }])
  const stream = new StreamSource({ peer: servers[0]!.self, scope, open: openBlobStream })
  const { source, sockets } = await httpSource(t, holding(blob, odd))
  const into = new MemoryTarget(blob.manifest)
  let came = 0
  const onEvent = (): void => {
    if (++came !== 4) return
    streams[0]?.abort(new Error('cut by the test'))
    sockets[0]?.destroy()
  }
  await fetchBlob({ manifest: blob.manifest, sources: [stream, source], into, onEvent, signal: quiet() }).done
  t.is(into.written.size, 21)
  t.true(streams.length >= 2)
  stream.close()
})

test('a holder that can no longer read a file names it, over libp2p and HTTP', async (t) => {
  const blob = large()
  const { servers, openBlobStream } = await startNetwork(t, [{ data: holding(blob, [], [7]) }])
  const stream = new StreamSource({ peer: servers[0]!.self, scope, isComplete: true, open: openBlobStream })
  const { source } = await httpSource(t, holding(blob, [], [7]))
  for (const each of [stream, source]) {
    const { done } = fetchBlob({
      manifest: blob.manifest,
      sources: [each],
      into: new MemoryTarget(blob.manifest),
      signal: quiet()
    })
    await t.throwsAsync(done, { code: 'changed', message: /answers: a has changed/ })
  }
  stream.close()
})

test('a peer that is not a member gets nothing, and cannot tell what exists', async (t) => {
  const blob = large()
  const { servers, streams, openBlobStream } = await startNetwork(t, [
    { data: holding(blob), access: refuseAll },
    { access: allowAll }
  ])
  const ask = async (peer: string): Promise<unknown> => {
    const source = new StreamSource({ peer, scope, open: openBlobStream })
    return await source.manifest(blob.manifest.digest, quiet()).finally(() => source.close())
  }
  await t.throwsAsync(ask(servers[0]!.self), { code: 'refused' })
  await t.throwsAsync(ask(servers[1]!.self), { code: 'refused' })
  // A stream ends with its first refusal, even if more requests were sent ahead.
  const before = streams.length
  const eager = new StreamSource({ peer: servers[0]!.self, scope, open: openBlobStream })
  const asked = [1, 2, 3].map(async () => await eager.manifest(blob.manifest.digest, quiet()))
  const codes = (await Promise.allSettled(asked)).map(
    (each) => each.status === 'rejected' && (each.reason as BlobError).code
  )
  t.deepEqual(codes, ['refused', 'cut', 'cut'])
  t.is(streams.length, before + 1)
  eager.close()
})

test('a small file takes one request, and a large one with a wrong manifest is fetched from another source', async (t) => {
  const honest = await blobs(t)
  const lying = await blobs(t)
  const small = await honest.add(bytes(1000), `${JOB}/1`)
  const content = bytes(3_000_000)
  const blob = await honest.add(content, `${JOB}/1`)
  const other = await lying.add(bytes(3_000_000), `${JOB}/1`)
  const fake = `${lying.store.path(other.sha256)}.fake`
  await copyFile(lying.store.path(other.sha256), fake)
  await lying.store.adopt(fake, blob, `${JOB}/1`, Date.now())
  const { servers, streams, openBlobStream } = await startNetwork(t, [{ blobs: lying.store }, { blobs: honest.store }])
  const kind = { ...scope, kind: BlobKind.blob }
  const [liar, source] = servers.map(
    ({ self }) => new StreamSource({ peer: self, scope: kind, isComplete: true, open: openBlobStream })
  )
  const dir = await folder(t)
  await fetchFile({ blob: small, sources: [source!], file: `${dir}/small`, signal: quiet() })
  t.is(streams.length, 1)
  const accused: string[] = []
  await fetchFile({
    blob,
    sources: [liar!, source!],
    file: `${dir}/large`,
    signal: quiet(),
    onEvent: (event) => event.type === 'banned' && accused.push(event.source)
  })
  t.true((await readFile(`${dir}/large`)).equals(content))
  t.deepEqual(
    accused,
    [servers[0]!.self],
    'the honest source is not accused, though its chunks did not match the wrong manifest'
  )
  liar!.close()
  source!.close()
})

test('a large file is fetched from the next holder if the first cannot be reached', async (t) => {
  const held = await blobs(t)
  const content = bytes(3_000_000)
  const blob = await held.add(content, `${JOB}/1`)
  const { servers, openBlobStream } = await startNetwork(t, [{ blobs: held.store }])
  const about = { scope: { ...scope, kind: BlobKind.blob }, isComplete: true }
  const open = (): Promise<never> => Promise.reject(new Error('cannot reach amber-otter'))
  const away = new StreamSource({ peer: 'amber-otter', ...about, open })
  const there = new StreamSource({ peer: servers[0]!.self, ...about, open: openBlobStream })
  const file = `${await folder(t)}/large`
  await fetchFile({ blob, sources: [away, there], file, signal: quiet() })
  t.true((await readFile(file)).equals(content))
  there.close()
})

test('invalid requests are refused, over libp2p and HTTP', async (t) => {
  const request1 = { ...scope, address: 'a'.repeat(64), manifest: true, have: false, chunks: [0, 1, 2, 9] }
  t.deepEqual(decodeRequest(encodeRequest(request1)), request1)
  for (const bad of [
    { job: 'j-1' },
    { attempt: 0 },
    { address: '../x' },
    { kind: 'shell' as 'data' },
    { chunks: Array.from({ length: 65 }, (_, index) => index) }
  ])
    t.throws(() => decodeRequest(encodeRequest({ ...request1, ...bad })), { code: 'malformed' }, JSON.stringify(bad))
  t.throws(() => decodeRequest(new Uint8Array([0xff])), { code: 'malformed' })
  t.throws(() => decodeReply(encodeReply({ code: 'cache-full', message: 'x' }), 'peer'), { code: 'cut' })
  t.is(writeRanges([0, 1, 2, 5, 4]), '0-2,5,4')
  t.deepEqual(readRanges('0-2,5,4'), [0, 1, 2, 5, 4])
  for (const bad of ['', '1-0', '-1', '0-999999999', 'x']) t.throws(() => readRanges(bad), { code: 'malformed' }, bad)

  const { port } = await httpSource(t, holding(large()))
  const status = async (path: string, method = 'GET'): Promise<number | undefined> => {
    const asked = request({ port, host: '127.0.0.1', path, method }).end()
    const [response] = (await once(asked, 'response')) as [{ statusCode: number; resume: () => void }]
    response.resume()
    return response.statusCode
  }
  const address = 'a'.repeat(64)
  t.is(await status(`/blob/${address}/manifest`), 200)
  t.is(await status(`/blob/${'f'.repeat(64)}/manifest`), 404)
  for (const path of [
    '/blob/x/manifest',
    `/blob/${address}/chunks`,
    `/blob/${address}/shell`,
    `/other/${address}/have`
  ])
    t.is(await status(path), 400, path)
  t.is(await status(`/blob/${address}/have`, 'POST'), 400)
})
