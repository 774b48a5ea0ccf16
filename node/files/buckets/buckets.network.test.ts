/** Servers that misbehave, and plain web servers. */
import { readFile, stat, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { type ServedBlob, LocalSource } from '../blob/source.ts'
import { scratch } from '../data/_sets.ts'
import { listen, sendFile } from '../web/_server.ts'
import { arrive } from './_arrive.ts'
import { KEYS } from './_seaweed.ts'
import { checkDataUrl, isUrl } from './address.ts'
import { Buckets } from './buckets.ts'
import { directSource } from './direct-source.ts'

const BUCKET = { url: 's3://lab/d/' }
const LARGE = Buffer.alloc(9 * 2 ** 20, 'seven b')

async function setUp(t: ExecutionContext, handle: Parameters<typeof listen>[0], silentMs?: number) {
  const { url: origin, close } = await listen(handle)
  const dir = await scratch(t)
  const buckets = new Buckets({ dataDir: dir, silentMs })
  t.teardown(() => (buckets.close(), close()))
  buckets.logins.set([BUCKET.url], { endpoint: origin, region: 'us-east-1', keys: KEYS })
  const hold = async (url = `${origin}/a?secret`): Promise<ServedBlob> =>
    await buckets.holding({ url }, await buckets.list({ url }))
  return { origin, dir, buckets, hold }
}

function listing(keys: Record<string, number>, more = ''): string {
  const rows = Object.entries(keys).map(
    ([key, size]) => `<Contents><Key>d/${key}</Key><Size>${size}</Size><ETag>"1"</ETag></Contents>`
  )
  return `<ListBucketResult>${rows.join('')}${more}</ListBucketResult>`
}

test('URLs that cannot be read are refused, and are no paths', (t) => {
  for (const url of [
    'gs://b/p',
    's3:/b/p',
    's3://',
    's3://b/../c',
    's3://b//c',
    's3://k:pw@b',
    'https://u:pw@h/f',
    'https://h/'
  ]) {
    t.true(isUrl(url))
    t.notRegex(t.throws(() => checkDataUrl(url)).message, /pw/)
  }
})

test('markers are dropped; keys that are no paths and incomplete listings are errors', async (t) => {
  let answer = listing({ '': 0, sub: 0, 'sub/': 0, 'sub/a+b%2B': 1, empty: 0 }, '<EncodingType>url</EncodingType>')
  const { buckets } = await setUp(t, (_, response) => response.end(answer))
  t.deepEqual(
    (await buckets.list(BUCKET)).files.map(({ path }) => path),
    ['empty', 'sub/a b+']
  )
  const truncated = '<IsTruncated>true</IsTruncated>'
  for (const [text, message] of [
    [listing({ '': 0 }), /no objects/],
    [listing({ '../a': 1 }), /"\.\.\/a" is not a relative path/],
    [listing({ 'a//b': 1 }), /not a relative path/],
    [listing({ a: 1, 'a/b': 1 }), /both a file and a directory/],
    [listing({ a: 1 }, truncated), /not a valid S3 listing/],
    [listing({ a: 1 }, `${truncated}<NextContinuationToken>x</NextContinuationToken>`), /not a valid S3 listing/],
    [listing({ a: 1, b: 1 }).slice(0, -30), /not a valid S3 listing/]
  ] as const) {
    answer = text
    await t.throwsAsync(buckets.list(BUCKET), { message })
  }
})

test("the bucket's region is found, and a job keeps its server across logins and restarts", async (t) => {
  const { buckets, dir, hold } = await setUp(t, ({ headers }, response) =>
    headers.authorization?.includes('/eu-west-1/') === true
      ? response.end(listing({ a: 1 }))
      : response.writeHead(301, { 'x-amz-bucket-region': 'eu-west-1' }).end()
  )
  t.regex(String(await (await hold(BUCKET.url)).links?.([0])), /eu-west-1/)
  const location = buckets.locate(BUCKET)
  buckets.logins.set([BUCKET.url], { endpoint: 'http://127.0.0.1:1', region: 'other' })
  t.like(new Buckets({ dataDir: dir }).logins.get(location), { keys: KEYS })
  t.is((await stat(join(dir, 'bucket-logins.json'))).mode & 0o777, 0o600)
  buckets.logins.retain([])
  await t.throwsAsync(buckets.list(location), { message: /swarm data login/ })
})

test('60,000 objects are a dataset, and an endless listing is refused', async (t) => {
  let pages = 60
  let chars = 20
  const { buckets } = await setUp(t, ({ url = '' }, response) => {
    const page = Number(/token=(\d+)/.exec(url)?.[1] ?? 1)
    const keys = Array.from({ length: 1000 }, (_, at) => [`${page}/${at}.jpg`.padStart(chars, '0'), 100_000] as const)
    const next = `<IsTruncated>${page < pages}</IsTruncated><NextContinuationToken>${page + 1}</NextContinuationToken>`
    response.end(listing(Object.fromEntries(keys), next))
  })
  t.is((await buckets.list(BUCKET)).files.length, 60_000)
  pages = Infinity
  chars = 1000
  await t.throwsAsync(buckets.list(BUCKET), { message: /5000 objects or more are too many.*shards/ })
})

test('keys that cannot read are refused at once, and running jobs keep theirs', async (t) => {
  const { buckets, origin, hold } = await setUp(t, ({ method, headers: { authorization = '' } }, response) => {
    const isAllowed = authorization.includes(KEYS.accessKeyId) || (method === 'GET' && authorization !== '')
    response.writeHead(isAllowed ? 200 : 403).end(listing({ a: 1 }))
  })
  const running = await hold(BUCKET.url)
  for (const keys of [undefined, { ...KEYS, accessKeyId: 'lists-only' }]) {
    buckets.logins.set([BUCKET.url], { endpoint: origin, region: 'us-east-1', keys })
    await t.throwsAsync(buckets.list(BUCKET), { message: /403.*credentials/ })
    t.true(String(await running.links?.([0])).includes(KEYS.accessKeyId))
  }
})

test('a web page in place of a file is refused', async (t) => {
  let content: Buffer | string = '\n<!DOCTYPE html><title>Sign in</title>'
  const { buckets, origin } = await setUp(t, (_, response) =>
    response.setHeader('content-type', 'text/html').end(content)
  )
  const sizeOf = async (name: string): Promise<number> => (await buckets.list({ url: `${origin}/${name}` })).sizeBytes
  await t.throwsAsync(sizeOf('set.csv'), { message: /web page.*raw file/ })
  t.is(await sizeOf('page.html'), content.length)
  for (content of ['a,b', LARGE]) t.is(await sizeOf('set.csv'), content.length)
  content = ''
  await t.throwsAsync(sizeOf('set.csv'), { message: /is empty/ })
})

test('a redirect to another file with the same ETag gives that file', async (t) => {
  let location = ''
  const { hold, dir, origin } = await setUp(t, ({ url }, response) =>
    url === location ? response.setHeader('etag', '"5f-3"').end(url) : response.writeHead(302, { location }).end()
  )
  for (location of ['/v1', '/v2'])
    t.is(await readFile(join((await arrive(await hold(), dir, [origin])).folder, 'a'), 'utf8'), location)
})

test('a file without a strong ETag is pinned by its content, also where ranges are ignored', async (t) => {
  let content = LARGE
  const { hold, dir, origin } = await setUp(t, (_, response) => response.writeHead(200, { etag: 'W/"1"' }).end(content))
  const holding = await hold()
  t.true(LARGE.equals(await readFile(join((await arrive(holding, dir, [origin])).folder, 'a'))))
  content = Buffer.alloc(LARGE.length, 'other')
  await t.throwsAsync(arrive(holding, await scratch(t), [origin]), { message: /a changed on its server/ })
})

test('an object that changes between two ranges is an error', async (t) => {
  const { hold, dir, origin } = await setUp(t, (request, response) =>
    sendFile(request, response.setHeader('etag', /=[1-9]/.test(request.headers.range ?? '') ? '"2"' : '"1"'), LARGE)
  )
  const { message } = await t.throwsAsync(arrive(await hold(), dir, [origin]), { message: /a changed on its server/ })
  t.notRegex(message, /secret/)
})

test('a provider asks a private server only if its owner named it, and never another member', async (t) => {
  const { hold, origin, dir } = await setUp(t, (_, response) => response.setHeader('etag', '"1"').end('abc'))
  const holding = await hold()
  const member = new LocalSource('member', async () => (t.fail('a member was asked'), holding))
  for (const [host, relayed] of [
    [origin, 0],
    ['on', 1],
    ['off', 1],
    [new URL(origin).host, 1]
  ] as const)
    t.like(await arrive(holding, await scratch(t), [host], [member]), { relayed })
  const store = origin.replace('http', 'https')
  const read = async (link: string): Promise<unknown> => {
    const source = directSource({ ...(await holding.manifest()), store }, { links: async () => [link] }, ['on'], dir)!
    return await Array.fromAsync(source.read('', [{ index: 0, length: 3 }], AbortSignal.timeout(60_000)))
  }
  await t.throwsAsync(read(`${store}/a`), { message: /not a public address/ })
  await t.throwsAsync(read(`${origin}/a`), { message: /sent no URLs/ })
})

test('an expired URL is renewed, and a provider that stays refused asks the requester', async (t) => {
  const { hold, origin } = await setUp(t, ({ url }, response) =>
    url === '/expired' ? response.writeHead(403).end() : response.setHeader('etag', '"1"').end('abc')
  )
  for (const [expired, relayed] of [
    [1, 0],
    [Infinity, 1]
  ] as const) {
    let asked = 0
    const holding = Object.assign(await hold(), {
      links: async () => [`${origin}/${asked++ < expired ? 'expired' : 'a'}`]
    })
    t.like(await arrive(holding, await scratch(t), [origin]), { relayed })
  }
  await t.throwsAsync(hold(`${origin}/expired`), { message: /403.*expired/ })
})

test('a server that stalls fails the listing and the download', async (t) => {
  const { buckets, dir, origin } = await setUp(
    t,
    (_, response) => response.writeHead(200, { etag: '"1"', 'content-length': 3 }).write('a'),
    250
  )
  const location = { url: `${origin}/a` }
  const patient = new Buckets({ dataDir: dir })
  const holding = await buckets.holding(location, await patient.list(location))
  const message = /no data received.*check that server/
  await Promise.all([
    t.throwsAsync(buckets.list(BUCKET), { message }),
    t.throwsAsync(arrive(holding, dir, []), { message })
  ])
})

test('a multipart upload that is not confirmed fails, and its parts are deleted', async (t) => {
  const methods: unknown[] = []
  const { buckets } = await setUp(t, (request, response) => {
    response.statusCode = methods.push(request.method) === 2 ? 503 : 200
    request.resume().on('end', () => response.end('<Begun><UploadId>u</UploadId></Begun>'))
  })
  const folder = await scratch(t)
  await writeFile(join(folder, 'a'), LARGE)
  const upload = buckets.upload(BUCKET, [{ folder, prefix: '' }], { signal: AbortSignal.timeout(60_000) })
  await t.throwsAsync(upload, { message: /did not confirm d\/a/ })
  t.deepEqual(methods, ['POST', 'PUT', 'PUT', 'PUT', 'POST', 'DELETE'])
})
