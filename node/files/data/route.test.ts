import { type AddressInfo, createConnection, createServer as createListener } from 'node:net'
import { once } from 'node:events'
import test, { type ExecutionContext } from 'ava'
import { JobApiServer } from '../job-api/server.ts'
import { library, noise, scratch, writeSet } from './_sets.ts'
import { dataRoute, type ServedSet } from './route.ts'

const MIB = 2 ** 20

/**
 * A job API server with the data set `corpus`. Chunks in `blocked`, and whole files, arrive when their gate resolves.
 */
async function served(t: ExecutionContext, content: Record<string, Buffer>, idleMs = 120_000) {
  const set = await (await library(t)).hash(await writeSet(await scratch(t), content))
  const asked: string[] = []
  const gates = new Map<string, PromiseWithResolvers<void>>()
  const gate = (key: string): PromiseWithResolvers<void> => {
    const there = gates.get(key) ?? Promise.withResolvers<void>()
    gates.set(key, there)
    there.promise.catch(() => {})
    return there
  }
  const blocked = new Set<number>()
  const corpus: ServedSet = {
    name: 'corpus',
    sizeBytes: set.sealed.sizeBytes,
    manifest: async () => set.sealed,
    async ensure(file, start, end) {
      asked.push(`${file}:${start}-${end}`)
      const { firstChunk, chunkCount } = set.sealed.files[file]!
      for (let index = firstChunk; index < firstChunk + chunkCount; index++) {
        const { at, length } = set.sealed.chunks[index]!
        if (blocked.has(index) && start < at + length && at < end) await gate(`chunk ${index}`).promise
      }
    },
    read: async (index, start, end) => (await set.read(index))!.subarray(start, end),
    whenComplete: async (file) => await gate(`file ${file}`).promise,
    isComplete: () => false,
    haveBytes: () => 7
  }
  const jobApi = new JobApiServer({ bounds: { idleMs } }).add(dataRoute(() => [corpus]))
  const listener = createListener({ pauseOnConnect: false })
  listener.listen(0, '127.0.0.1')
  await once(listener, 'listening')
  jobApi.serve(listener)
  t.teardown(() => jobApi.close())
  return { url: `http://127.0.0.1:${(listener.address() as AddressInfo).port}/data`, asked, gate, blocked }
}

const bytesOf = async (answer: Response): Promise<Buffer> => Buffer.from(await answer.arrayBuffer())

test('the route lists sets and files, serves files and ranges, and names what is missing', async (t) => {
  const big = noise(2 * MIB + 7, 1)
  const { url } = await served(t, { 'a b/x.bin': big, 'y.txt': Buffer.from('0123456789') })
  t.deepEqual(await (await fetch(`${url}/`)).json(), {
    sets: [{ name: 'corpus', sizeBytes: 2 * MIB + 17, haveBytes: 7 }]
  })
  const { files } = (await (await fetch(`${url}/corpus/`)).json()) as { files: Array<Record<string, unknown>> }
  t.deepEqual(files, [
    { path: 'a b/x.bin', sizeBytes: 2 * MIB + 7, complete: false, url: `${url}/corpus/a%20b/x.bin` },
    { path: 'y.txt', sizeBytes: 10, complete: false, url: `${url}/corpus/y.txt` }
  ])
  const head = await fetch(`${url}/corpus/y.txt`, { method: 'HEAD' })
  t.deepEqual(
    [head.status, head.headers.get('content-length'), head.headers.get('accept-ranges')],
    [200, '10', 'bytes']
  )
  t.true((await bytesOf(await fetch(`${url}/corpus/a%20b/x.bin`))).equals(big))
  const part = await fetch(`${url}/corpus/a%20b/x.bin`, { headers: { range: `bytes=${MIB - 3}-${MIB + 3}` } })
  t.deepEqual([part.status, part.headers.get('content-range')], [206, `bytes ${MIB - 3}-${MIB + 3}/${2 * MIB + 7}`])
  t.deepEqual(await bytesOf(part), big.subarray(MIB - 3, MIB + 4))
  t.is((await fetch(`${url}/corpus/y.txt`, { headers: { range: 'bytes=1-0' } })).status, 200, 'a range to ignore')
  const beyond = await fetch(`${url}/corpus/y.txt`, { headers: { range: 'bytes=10-' } })
  t.deepEqual([beyond.status, beyond.headers.get('content-range')], [416, 'bytes */10'])
  for (const [path, status, message] of [
    ['other/', 404, /no dataset other; this job has corpus/],
    ['corpus/z', 404, /no file z in the dataset corpus/],
    ['corpus/../y.txt', 404, /y\.txt/]
  ] as const) {
    const answer = await fetch(`${url}/${path}`)
    t.is(answer.status, status)
    t.regex(await answer.text(), message)
  }
  t.is((await fetch(`${url}/corpus/y.txt`, { method: 'PUT', body: 'x' })).status, 405)
})

test('an answer begins with the bytes that are here and waits for the rest', async (t) => {
  const big = noise(2 * MIB, 1)
  const { url, gate, blocked, asked } = await served(t, { 'x.bin': big })
  blocked.add(1)
  const answer = await fetch(`${url}/corpus/x.bin`)
  const reader = answer.body!.getReader()
  let have = 0
  while (have < MIB) have += (await reader.read()).value!.length
  t.is(have, MIB, 'the first chunk, while the second has not arrived')
  const range = fetch(`${url}/corpus/x.bin`, { headers: { range: `bytes=${MIB + 10}-${MIB + 19}` } })
  gate('chunk 1').resolve()
  t.deepEqual(await bytesOf(await range), big.subarray(MIB + 10, MIB + 20))
  for (;;) {
    const { value, done } = await reader.read()
    if (done) break
    have += value.length
  }
  t.is(have, 2 * MIB)
  t.true(asked.includes(`0:${MIB + 10}-${MIB + 20}`), 'only the bytes of the range are requested')
})

test('a wait for missing bytes does not count as an idle connection', async (t) => {
  const big = noise(2 * MIB, 1)
  const { url, gate, blocked, asked } = await served(t, { 'x.bin': big }, 3_000)
  blocked.add(1)
  const both = Promise.all([
    fetch(`${url}/corpus/x.bin`).then(bytesOf),
    fetch(`${url}/corpus/x.bin`, { headers: { range: `bytes=${MIB}-` } }).then(bytesOf)
  ])
  both.catch(() => {})
  // Both requests wait for the second chunk, and the first one has also asked for it in advance.
  while (asked.filter((range) => range === `0:${MIB}-${2 * MIB}`).length < 3)
    await new Promise((resolve) => void setImmediate(resolve))
  const idle = createConnection(Number(new URL(url).port), '127.0.0.1').resume()
  await once(idle, 'close')
  gate('chunk 1').resolve()
  const [whole, range] = await both
  t.true(whole.equals(big))
  t.true(range.equals(big.subarray(MIB)))
})

test('HEAD can wait for a whole file, and a set that cannot be fetched is 502 with the reason', async (t) => {
  const { url, gate, blocked } = await served(t, { 'x.bin': noise(10, 1), 'y.bin': noise(10, 2) })
  const waiting = fetch(`${url}/corpus/x.bin?whole`, { method: 'HEAD' })
  gate('file 0').resolve()
  t.is((await waiting).status, 200)
  gate('file 1').reject(new Error('dataset corpus: y.bin is lost'))
  const failed = await fetch(`${url}/corpus/y.bin?whole`, { method: 'HEAD' })
  t.is(failed.status, 502)
  t.is(decodeURIComponent(failed.headers.get('x-swarm-error') ?? ''), 'dataset corpus: y.bin is lost')
  blocked.add(1)
  gate('chunk 1').reject(new Error('dataset corpus: y.bin is lost'))
  const body = await fetch(`${url}/corpus/y.bin`)
  t.deepEqual([body.status, await body.json()], [502, { error: 'dataset corpus: y.bin is lost' }])
})
