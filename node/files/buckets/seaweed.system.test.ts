/** Against a real S3 server, with rclone on the other side. */
import { mkdir, symlink, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { execa } from 'execa'
import { scratch } from '../data/_sets.ts'
import { arrive } from './_arrive.ts'
import { KEYS, type Seaweed, SEAWEED_MISSING, startSeaweed } from './_seaweed.ts'
import { Buckets } from './buckets.ts'

const it = SEAWEED_MISSING === undefined ? test.serial : test.serial.skip
const needs = SEAWEED_MISSING === undefined ? '' : ` [needs ${SEAWEED_MISSING}]`
const NAMES = ['a b+c', '100%25', 'ü日本', "q?x=1&y#<z>'(*)", 'sub/deep', '.hidden']
let starting: Promise<Seaweed> | undefined
test.after.always(async () => await (await starting)?.stop())

async function setUp(t: ExecutionContext) {
  const { login, rclone } = await (starting ??= startSeaweed())
  const dir = await scratch(t)
  const folder = await scratch(t)
  const buckets = new Buckets({ dataDir: dir })
  t.teardown(() => buckets.close())
  await mkdir(join(folder, 'sub'))
  for (const name of NAMES) await writeFile(join(folder, name), name)
  await writeFile(join(folder, 'empty'), '')
  await writeFile(join(folder, 'large'), Buffer.alloc(17 * 2 ** 20, 'seven b'))
  const at = (url: string, change = {}) => (buckets.logins.set([url], { ...login, ...change }), { url })
  const hold = async (url: string) => await buckets.holding(at(url), await buckets.list(at(url)))
  return { dir, folder, buckets, rclone, at, hold, hosts: [login.endpoint] }
}

it(`a prefix arrives directly or through the requester, and later only what changed${needs}`, async (t) => {
  const { dir, folder, rclone, hold, hosts } = await setUp(t)
  await rclone(['copy', '--s3-directory-markers', folder, 's3:lab/my data'])
  await rclone(['rcat', 's3:lab/my data2/other'], 'other')
  const first = await hold('s3://lab/my data')
  const direct = await arrive(first, dir, hosts)
  const relayed = await arrive(first, await scratch(t), ['on'])
  t.deepEqual([direct.relayed, relayed.relayed > 0], [0, true])
  for (const got of [direct, relayed]) await execa('diff', ['-r', '-x', '.complete', folder, got.folder])
  await rclone(['rcat', 's3:lab/my data/sub/deep'], 'SUB/DEEP')
  await t.throwsAsync(arrive(first, await scratch(t), hosts), { message: /sub\/deep changed on its server/ })
  t.like(await arrive(await hold('s3://lab/my data/'), dir, hosts), { fetchedBytes: 8 })
  const single = await arrive(await hold('s3://lab/my data/a b+c'), dir, hosts)
  await execa('cmp', [join(folder, 'a b+c'), join(single.folder, 'a b+c')])
})

it(`results are uploaded, and a listing has all of its pages${needs}`, async (t) => {
  const { dir, folder, buckets, rclone, at, hold, hosts } = await setUp(t)
  for (let index = 0; index < 1010; index++) await writeFile(join(folder, `sub/n ${index}`), String(index))
  await symlink('sub/deep', join(folder, 'inside'))
  await symlink(join(dir, 'bucket-logins.json'), join(folder, 'outside'))
  await buckets.checkWritable(at('s3://lab/out'))
  const signal = AbortSignal.timeout(120_000)
  t.like(await buckets.upload(at('s3://lab/out'), [{ folder, prefix: '' }], { signal }), { skipped: ['out/outside'] })
  await rclone(['check', '--download', '--copy-links', '--exclude=outside', folder, 's3:lab/out'])
  const got = await arrive(await hold('s3://lab/out'), dir, hosts)
  await execa('diff', ['-r', '-x', '.complete', '-x', 'outside', folder, got.folder])
})

it(`wrong credentials and empty prefixes are named${needs}`, async (t) => {
  const { buckets, at } = await setUp(t)
  const wrong = { keys: { ...KEYS, secretAccessKey: 'wrong' } }
  await t.throwsAsync(buckets.list(at('s3://lab/ready', wrong)), { message: /SignatureDoesNotMatch: the credentials/ })
  await t.throwsAsync(buckets.checkWritable(at('s3://lab', wrong)), { message: /cannot be written.*403/ })
  await t.throwsAsync(buckets.list(at('s3://lab', { keys: undefined })), { message: /no credentials were found/ })
  await t.throwsAsync(buckets.list(at('s3://lab/rea')), { message: /no objects/ })
  await t.throwsAsync(buckets.list(at('s3://none/x')), { message: /NoSuchBucket/ })
})
