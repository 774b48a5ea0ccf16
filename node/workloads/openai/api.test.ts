import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import type { Batches } from '../batches/batches.ts'
import { ClientFiles } from '../client-files/client-files.ts'
import { sharedRoutes } from './api.ts'
import type { Page } from './pages.ts'

async function makeApi(t: ExecutionContext, batches: Array<{ id: string }> = []) {
  const folder = mkdtempSync(join(tmpdir(), 'swarm-pages-'))
  t.teardown(() => rmSync(folder, { recursive: true }))
  const files = new ClientFiles(folder)
  for (let at = 0; at < 7; at++) await files.add({ filename: `${at}`, purpose: 'batch' }, Buffer.from('{}'))
  const app = sharedRoutes(files, { list: async () => batches } as unknown as Batches)
  const ask = async (path: string, method = 'GET', owner = '') => await app.request(path, { method }, { owner })
  const list = async (path: string) => {
    const { data, ...page } = (await (await ask(path)).json()) as Page<{ id: string }>
    return { ...page, ids: data.map(({ id }) => id) }
  }
  return { ask, list }
}

for (const order of ['asc', 'desc'])
  test(`a client that deletes files while it lists them gets each once (${order})`, async (t) => {
    const { ask, list } = await makeApi(t)
    const { ids: all } = await list(`/v1/files?order=${order}`)
    const seen: string[] = []
    for (let hasMore = true; hasMore && seen.length < 20; ) {
      const after = seen.length === 0 ? '' : `&after=${seen.at(-1)}`
      const page = await list(`/v1/files?order=${order}&purpose=batch&limit=2${after}`)
      seen.push(...page.ids)
      hasMore = page.has_more
      t.is((await ask(`/v1/files/${page.last_id}`, 'DELETE')).status, 200)
    }
    t.deepEqual(seen, all)
    t.deepEqual((await list(`/v1/files?order=${order}&after=${all[1]}`)).ids, [all[2], all[4]])
  })

test('a page goes on behind batches that have expired, and not with newer ones', async (t) => {
  const batches = ['d', 'c', 'b', 'a'].map((id) => ({ id }))
  const { list } = await makeApi(t, batches)
  t.deepEqual((await list('/v1/batches?limit=2')).ids, ['d', 'c'])
  batches.splice(0, 3, { id: 'e' })
  t.like(await list('/v1/batches?after=c'), { ids: ['a'], has_more: false })
})

test('an id that the list of this key has never had is refused', async (t) => {
  const { ask, list } = await makeApi(t)
  const { last_id: last } = await list('/v1/files')
  for (const response of [
    await ask('/v1/batches?after=batch_1'),
    await ask(`/v1/files?after=${last}`, 'GET', 'guest')
  ]) {
    t.is(response.status, 400)
    t.like(await response.json(), { error: { param: 'after' } })
  }
})
