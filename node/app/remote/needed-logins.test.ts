import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { scratch } from '../../files/data/_sets.ts'
import { listen, sendFile } from '../../files/web/_server.ts'
import type { JobSources } from '../../jobs/job.ts'
import { findNeededLogins } from './needed-logins.ts'
import { sourcesOf } from './sources.ts'

const KEYS = { AWS_ACCESS_KEY_ID: 'me', AWS_SECRET_ACCESS_KEY: 'secret' }

/** A shell for a store whose buckets have objects under `d/`. Only the bucket `open` is public. */
async function shell(t: ExecutionContext): Promise<{ HOME: string; AWS_ENDPOINT_URL: string }> {
  const store = await listen((request, response) => {
    const { pathname, searchParams } = new URL(request.url ?? '', 'http://localhost')
    const object = '<Contents><Key>d/rows</Key><Size>4</Size><ETag>"1"</ETag></Contents>'
    const prefix = searchParams.get('prefix')
    // Some stores answer an unsigned request with 400.
    if (!pathname.startsWith('/open') && request.headers.authorization === undefined)
      response.writeHead(pathname.startsWith('/strict') ? 400 : 403).end()
    else if (prefix !== null) response.end(`<ListBucketResult>${prefix === 'd/' ? object : ''}</ListBucketResult>`)
    else sendFile(request, response, Buffer.from('rows'), { etag: '"1"' })
  })
  t.teardown(store.close)
  return { HOME: await scratch(t), AWS_ENDPOINT_URL: store.url }
}

async function outcomeOf(job: JobSources, env: NodeJS.ProcessEnv): Promise<string> {
  return await findNeededLogins(sourcesOf([job]), { modelHub: undefined, images: [] }, env).then(
    ({ logins }) => (JSON.stringify(logins).includes(KEYS.AWS_SECRET_ACCESS_KEY) ? 'keys' : 'no keys'),
    ({ message }: Error) => message
  )
}

const reading = (path: string, endpoint?: string): JobSources => ({ data: [{ path, endpoint }] })

const BUCKETS: Array<[string, JobSources, object, RegExp]> = [
  ['a public bucket', reading('s3://open/d/'), KEYS, /^no keys$/],
  ['a private bucket', reading('s3://closed/d/'), KEYS, /^keys$/],
  ['a private bucket that answers 400', reading('s3://strict/d/'), KEYS, /^keys$/],
  ['a result', { uploadTo: { url: 's3://open/out' } }, KEYS, /^keys$/],
  ['a mistyped public prefix', reading('s3://open/typo/'), KEYS, /cannot read s3:\/\/open\/typo/],
  ['a mistyped private prefix', reading('s3://closed/typo/'), KEYS, /cannot read s3:\/\/closed\/typo/],
  ['a prefix that an earlier job writes', { ...reading('s3://closed/later/'), after: ['first'] }, KEYS, /^keys$/],
  ['a private bucket in a shell without keys', reading('s3://closed/d/'), {}, /cannot read s3:\/\/closed\/d/],
  ['resumed work at another server', reading('s3://closed/d/', 'http://127.0.0.1:1'), KEYS, /for another server/]
]

for (const [title, job, keys, expected] of BUCKETS)
  test(`what a deputy gets for ${title}`, async (t) => {
    t.regex(await outcomeOf(job, { ...(await shell(t)), ...keys }), expected)
  })

test("an image whose registry needs the user's CA certificate stays on her machine", async (t) => {
  const env = await shell(t)
  const { host } = new URL(env.AWS_ENDPOINT_URL)
  const job = { image: `${host}/lab/app` }
  t.is(await outcomeOf(job, env), 'no keys')
  mkdirSync(join(env.HOME, '.docker/certs.d', host), { recursive: true })
  writeFileSync(join(env.HOME, '.docker/certs.d', host, 'ca.crt'), '')
  t.regex(await outcomeOf(job, env), /^your certificate for 127/)
})
