/** Downloads from a server that varies encodings, ranges, ETags, redirects and lengths. rclone is the reference. */
import { hash, randomBytes } from 'node:crypto'
import { glob, readFile, writeFile } from 'node:fs/promises'
import type { IncomingMessage, ServerResponse } from 'node:http'
import { dirname, join } from 'node:path'
import { gzipSync } from 'node:zlib'
import test, { type ExecutionContext } from 'ava'
import { execa } from 'execa'
import { fetchBlob } from '../blob/fetch.ts'
import type { ServedBlob } from '../blob/source.ts'
import { cacheOf, scratch } from '../data/_sets.ts'
import { HubClient, Repository } from '../models/hub-client.ts'
import { listFile } from '../models/resolve.ts'
import { listen } from '../web/_server.ts'
import { WebClient } from '../web/web-client.ts'
import { MIN_CHUNK_BYTES, manifestForListedFiles, WebSource } from '../web/web-source.ts'
import { arrive } from './_arrive.ts'
import { KEYS, PATH, RCLONE_MISSING } from './_seaweed.ts'
import { Buckets } from './buckets.ts'
import { directSource } from './direct-source.ts'
import { etagOf } from './object-source.ts'

const withRclone = RCLONE_MISSING === undefined ? test : test.skip
const needs = RCLONE_MISSING === undefined ? '' : ` [needs ${RCLONE_MISSING}]`

function contentWith(noiseBytes: number): { plain: Buffer; packed: Buffer } {
  const plain = Buffer.concat([randomBytes(noiseBytes), Buffer.alloc(noiseBytes, '1,2\n')])
  return { plain, packed: gzipSync(plain, { level: 1 }) }
}
const SMALL = contentWith(1000)
/** Three chunks, and two when it is compressed. */
const LARGE = contentWith(MIN_CHUNK_BYTES + 1000)

interface Behavior {
  /** `stored` is always sent compressed, `transcoded` only to clients that accept it, and `decompressed` never. */
  gzip?: 'stored' | 'transcoded' | 'decompressed' | 'on the fly'
  ranges?: 'ignored' | 'without total'
  /** `weakened` is weak where the answer is not what is stored. */
  etag?: 'weakened' | 'weak' | 'none'
  length?: 'chunked' | 'until close'
  redirects?: true
  /** Bytes that each body has more than it should. */
  surplus?: number
}

/** Serves one file at every path, and as the object `d/rows.csv` of the bucket `lab`. */
function serve(how: Behavior, { plain, packed }: typeof SMALL): Parameters<typeof listen>[0] {
  const stored = how.gzip === undefined || how.gzip === 'on the fly' ? plain : packed
  const etag = `"${hash('md5', stored)}"`
  const row = `<Key>d/rows.csv</Key><Size>${stored.length}</Size><ETag>${etag}</ETag>`
  return (request, response) => {
    const { url = '', headers } = request
    if (/^\/lab\/?\?/.test(url)) return response.end(`<ListBucketResult><Contents>${row}</Contents></ListBucketResult>`)
    if (how.redirects && request.method === 'GET' && url !== '/moved')
      return response.writeHead(307, { location: '/moved' }).end()
    const negotiates = how.gzip === 'transcoded' || how.gzip === 'on the fly'
    const bytes = how.gzip === 'stored' || (negotiates && headers['accept-encoding']?.includes('gzip')) ? packed : plain
    const isWeak = how.etag === 'weak' || (how.etag === 'weakened' && bytes !== stored)
    if (how.etag !== 'none') response.setHeader('etag', isWeak ? `W/${etag}` : etag)
    if (bytes === packed) response.setHeader('content-encoding', 'gzip')
    return send(bytes === stored ? how : { ranges: 'ignored', length: 'chunked', ...how }, bytes, request, response)
  }
}

function send(how: Behavior, bytes: Buffer, { headers, method }: IncomingMessage, response: ServerResponse): void {
  const range = how.ranges === 'ignored' ? null : /(\d+)-(\d+)/.exec(headers.range ?? '')
  const start = Number(range?.[1] ?? 0)
  const part = bytes.subarray(start, Number(range?.[2] ?? Infinity) + 1)
  if (part.length === 0) return void response.writeHead(416).end()
  const total = how.ranges === 'without total' ? '*' : bytes.length
  if (range !== null) response.setHeader('content-range', `bytes ${start}-${start + part.length - 1}/${total}`)
  if (how.length === undefined || (method === 'HEAD' && how.gzip === undefined))
    response.setHeader('content-length', part.length)
  if (how.length === 'until close') response.removeHeader('transfer-encoding')
  if (how.length === 'until close' || (how.surplus ?? 0) < 0) response.setHeader('connection', 'close')
  response.writeHead(range === null ? 200 : 206)
  response.end(how.surplus === undefined ? part : Buffer.concat([part], part.length + how.surplus))
}

async function setUp(t: ExecutionContext, how: Behavior, content: typeof SMALL) {
  const { url: origin, close } = await listen(serve(how, content))
  const dir = await scratch(t)
  const buckets = new Buckets({ dataDir: dir, silentMs: 120_000 })
  t.teardown(() => (buckets.close(), close()))
  const hold = async (url: string): Promise<ServedBlob> => {
    if (url.startsWith('s3:')) buckets.logins.set([url], { endpoint: origin, region: 'us-east-1', keys: KEYS })
    return await buckets.holding({ url }, await buckets.list({ url }))
  }
  /** Compares what a provider gets, directly and through the requester. */
  const expect = async (url: string, bytes: Uint8Array, name = 'rows.csv'): Promise<void> => {
    const holding = await hold(url)
    for (const hosts of [[origin], []]) {
      const { folder, relayed } = await arrive(holding, await scratch(t), hosts)
      t.true((await readFile(join(folder, name))).equals(bytes), `${url}, ${bytes.length} bytes, ${relayed} relayed`)
      t.is(relayed > 0, hosts.length === 0)
    }
  }
  const rclone = async (...args: string[]): Promise<Uint8Array> => {
    const flags = ['--config=', '--s3-provider=Other', `--s3-endpoint=${origin}`]
    const options = { extendEnv: false, env: { PATH, HOME: dir }, timeout: 120_000, stripFinalNewline: false }
    return (await execa('rclone', [...flags, ...args], { ...options, encoding: 'buffer' })).stdout
  }
  return { origin, dir, hold, expect, rclone }
}

const STORES: Behavior[] = [
  {},
  { length: 'chunked' },
  { length: 'until close', ranges: 'ignored' },
  { ranges: 'without total' },
  { gzip: 'stored' },
  { gzip: 'transcoded' },
  { gzip: 'transcoded', etag: 'weakened', redirects: true },
  { gzip: 'transcoded', ranges: 'without total' },
  { gzip: 'on the fly', etag: 'weakened' }
]
const WEB_SERVERS: Behavior[] = [
  ...STORES,
  { etag: 'none', redirects: true },
  { gzip: 'stored', etag: 'weak', length: 'chunked', ranges: 'ignored' }
]

for (const how of WEB_SERVERS)
  withRclone(`a URL gives what rclone gets: ${JSON.stringify(how)}${needs}`, async (t) => {
    for (const content of [SMALL, LARGE]) {
      const { origin, expect, rclone } = await setUp(t, how, content)
      await expect(`${origin}/rows.csv`, await rclone('copyurl', '--stdout', `${origin}/rows.csv`))
    }
  })

for (const how of STORES)
  withRclone(`a bucket gives what rclone gets: ${JSON.stringify(how)}${needs}`, async (t) => {
    for (const content of [SMALL, LARGE]) {
      const { expect, rclone } = await setUp(t, how, content)
      // rclone has to be told about a store that compresses by itself.
      const bytes = await rclone('cat', `--s3-might-gzip=${how.gzip === 'on the fly'}`, ':s3:lab/d/')
      await expect('s3://lab/d/', bytes)
      if (content === SMALL) await expect('s3://lab/d/rows.csv', bytes)
    }
  })

test('an archive that is sent with Content-Encoding stays an archive', async (t) => {
  const { origin, expect } = await setUp(t, { gzip: 'stored' }, SMALL)
  for (const name of ['rows.csv.gz', 'rows.tgz']) await expect(`${origin}/${name}`, SMALL.packed, name)
})

test('a compressed file that is cut off is refused at submission', async (t) => {
  const { origin, hold } = await setUp(t, { gzip: 'stored', length: 'until close', surplus: -9 }, SMALL)
  await t.throwsAsync(hold(`${origin}/rows.csv`), { message: /unexpected end of file/ })
})

const FAULTS: Array<[Behavior, RegExp]> = [
  [{ gzip: 'decompressed' }, /more than the \d+ bytes/],
  [{ gzip: 'decompressed', ranges: 'without total' }, /more than the \d+ bytes/],
  [{ gzip: 'decompressed', etag: 'weakened' }, /another size or encoding/],
  [{ surplus: 9 }, /more bytes than it announced/],
  [{ surplus: 1, length: 'chunked' }, /more than the \d+ bytes/],
  [{ surplus: -1 }, /aborted/],
  [{ surplus: -1, length: 'chunked' }, /only \d+ of the \d+ bytes/],
  [{ surplus: -1, length: 'until close', ranges: 'ignored' }, /only \d+ of the \d+ bytes/]
]

for (const [how, message] of FAULTS)
  test(`nothing of an object with a wrong length is cached or relayed: ${JSON.stringify(how)}`, async (t) => {
    // Bytes beyond a Content-Length are certain to be seen only if they come in one packet with the body's end.
    for (const content of how.surplus === 9 ? [SMALL] : [SMALL, LARGE]) {
      const { origin, dir, hold } = await setUp(t, how, content)
      const holding = await hold('s3://lab/d/')
      const manifest = await holding.manifest()
      for (const { index } of manifest.chunks) await t.throwsAsync(holding.read(index), { message })
      const source = directSource(manifest, { links: async (_, files) => await holding.links!(files) }, [origin], dir)!
      t.teardown(() => source.close?.())
      const chunks = source.read('', manifest.chunks, AbortSignal.timeout(120_000))
      await t.throwsAsync(chunks[Symbol.asyncIterator]().next(), { message })
    }
  })

test('a file with a digest, as of a hub, a registry or a mirror, is not complete with surplus bytes', async (t) => {
  for (const content of [SMALL, LARGE]) {
    const { origin, dir } = await setUp(t, { surplus: 1, length: 'chunked', ranges: 'ignored' }, content)
    const file = { path: 'a', sizeBytes: content.plain.length, sha256: hash('sha256', content.plain, 'buffer') }
    const manifest = manifestForListedFiles([file], 'a', 'hub')
    const client = new WebClient('hub', { chosen: new URL(origin).host, spoolDir: dir })
    t.teardown(() => client.close())
    const into = await (await cacheOf(t)).hold(manifest, 'lease')
    const sources = [new WebSource(client, manifest, () => origin)]
    await t.throwsAsync(fetchBlob({ manifest, into, sources }).done, { message: /more than/ })
    t.false(into.hasFile(0))
  }
})

test('a file whose size its hub does not list is not pinned cut off or compressed', async (t) => {
  for (const [how, sha256, message] of [
    [{ length: 'until close', surplus: -1 }, hash('sha256', SMALL.plain), /does not match/],
    [{ gzip: 'stored' }, undefined, /compressed/]
  ] as const) {
    const client = new HubClient((await setUp(t, how, SMALL)).origin)
    t.teardown(() => client.close())
    const repository = new Repository(client, 'a/b', AbortSignal.timeout(120_000))
    const file = { path: 'rows.csv', sizeBytes: undefined, sha256, git: undefined }
    await t.throwsAsync(listFile(repository, 'main', file), { message })
  }
})

test('a listing has the ETag of an object, with a mark if the store decompresses it', async (t) => {
  for (const gzip of ['stored', 'transcoded'] as const) {
    const { hold } = await setUp(t, { gzip }, SMALL)
    const { files } = await (await hold('s3://lab/d/')).manifest()
    t.is(files[0]?.object?.etag === etagOf(hash('md5', SMALL.packed)), gzip === 'stored')
  }
})

test('an object whose record has no version is downloaded again, once', async (t) => {
  const { dir, hold } = await setUp(t, { gzip: 'transcoded' }, SMALL)
  const holding = await hold('s3://lab/d/')
  await arrive(holding, dir, [])
  const [have = ''] = await Array.fromAsync(glob(join(dir, 'cache/**/have')))
  const boot = (await readFile('/proc/sys/kernel/random/boot_id', 'utf8')).trim().padEnd(40)
  await writeFile(have, boot, { flag: 'r+' })
  await writeFile(join(dirname(have), 'files/0'), SMALL.plain.subarray(0, SMALL.packed.length))
  t.deepEqual(await readFile(join((await arrive(holding, dir, [])).folder, 'rows.csv')), SMALL.packed)
  t.like(await arrive(holding, dir, []), { fetchedBytes: 0 })
})
