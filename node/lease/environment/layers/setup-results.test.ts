import { mkdir, mkdtemp, readdir, rm, truncate, utimes } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { Readable } from 'node:stream'
import test, { type ExecutionContext } from 'ava'
import { LayerIndex } from './layer-index.ts'
import { eraseSetupResults, expireSetupResults, SetupResults, setupKey } from './setup-results.ts'

const ANNA = { self: 'provider', requester: 'anna' }
const A = setupKey(ANNA, 'make')
const B = setupKey({ ...ANNA, requester: 'ben' }, 'make')

async function open(t: ExecutionContext) {
  const dir = await mkdtemp(join(tmpdir(), 'swarm-setups-'))
  t.teardown(async () => await rm(dir, { recursive: true }))
  await new LayerIndex(dir, '').open()
  const results = new SetupResults({ dir, maxBytes: 10 })
  const add = async (key: string, text: string) => await results.add(key, text.length, Readable.from([text]))
  const read = async (key: string) => {
    await using file = await results.open(key)
    return await file?.readFile('utf8')
  }
  return { dir, add, both: async () => [await read(A), await read(B)] }
}

test('requesters share no result, and each deletes only her own', async (t) => {
  const { dir, add, both } = await open(t)
  await add(A, 'a')
  t.deepEqual(await both(), ['a', undefined])
  await add(B, 'b')
  await eraseSetupResults(dir, ANNA)
  t.deepEqual(await both(), [undefined, 'b'])
})

test('results stay within the limit, and one that cannot fit evicts nothing', async (t) => {
  const { add, both } = await open(t)
  await add(A, '123456')
  t.false(await add(B, '12345678901'))
  t.deepEqual(await both(), ['123456', undefined])
  t.true(await add(B, '12345'))
  t.deepEqual(await both(), [undefined, '12345'])
})

test('an old or incomplete result is not used', async (t) => {
  const { dir, add, both } = await open(t)
  await add(A, 'aa')
  await add(B, 'bb')
  await utimes(join(dir, A, 'snapshot'), 0, Date.now() / 1000 - 25 * 3600)
  await truncate(join(dir, B, 'snapshot'), 1)
  t.deepEqual(await both(), [undefined, undefined])
})

test('a result is deleted a day after it was made, even if it was just used, and nothing else is', async (t) => {
  const { dir, add, both } = await open(t)
  await mkdir(join(dir, 'my-setup-files'))
  await add(A, 'a')
  await add(B, 'b')
  await both()
  await utimes(join(dir, A, 'snapshot'), 0, Date.now() / 1000 - 24.1 * 3600)
  await utimes(join(dir, B, 'snapshot'), 0, Date.now() / 1000 - 23.9 * 3600)
  await expireSetupResults(dir)
  t.deepEqual((await readdir(dir)).filter((name) => name.includes('setup')).sort(), [B, `${B}.json`, 'my-setup-files'])
  await t.notThrowsAsync(expireSetupResults(join(dir, 'missing')))
})

test('the search for expired results can be aborted', async (t) => {
  const { dir, add } = await open(t)
  await add(A, 'a')
  await t.throwsAsync(expireSetupResults(dir, AbortSignal.abort(new Error('stopping'))), { message: 'stopping' })
})
