import test, { type ExecutionContext } from 'ava'
import { openJobApi } from '../job-api/_listener.ts'
import { JobApiRefusal } from '../job-api/route.ts'
import { emptyStore, entryOf, FOLDER } from './_checkpoints.ts'
import { replicaRoute } from './replica-route.ts'
import { BACKUP_STORAGE, PROGRAM_STORAGE } from './room.ts'

async function open(t: ExecutionContext, kind = PROGRAM_STORAGE) {
  const store = await emptyStore(t)
  const { jobApi, url } = await openJobApi(t)
  jobApi.add(replicaRoute(async () => store, 1000, kind))
  const send = async (method: string, path: string, body = '') =>
    await fetch(`${url}${kind.replicaPath}/${path}`, { method, body })
  return {
    store,
    send,
    has: (key: string) => store.has(entryOf(key).sha256),
    upload: async (key: string) => await send('PUT', `object/${entryOf(key).sha256}`, key),
    post: async (action: string, body?: object) => await send('POST', action, JSON.stringify(body))
  }
}

const put = (seq: number, entry = FOLDER, attempt = 0) => ({ version: { attempt, seq }, op: { op: 'put', entry } })

test('an object that arrived twice leaves the disk with its file', async (t) => {
  const { upload, post, has } = await open(t)
  await upload('a')
  await upload('a')
  await post('op', put(1, entryOf('a')))
  t.true(has('a'))
  await post('op', { ...put(2), op: { op: 'delete', key: 'a', deep: false } })
  t.false(has('a'))
})

test('a replica acknowledges only the next change, and only with its bytes', async (t) => {
  const { post, send } = await open(t)
  const index = { version: { attempt: 2, seq: 5 }, entries: [FOLDER, entryOf('a')] }
  for (const [action, body, status] of [
    ['op', put(2), 409],
    ['op', put(1, FOLDER, 1), 409],
    ['op', put(1, entryOf('a')), 409],
    ['op', put(-1), 400],
    ['op', put(1, entryOf('../a')), 400],
    ['op', put(1, { ...FOLDER, sizeBytes: 1 }), 400],
    ['op', put(1, { ...FOLDER, key: 'file' }), 400],
    ['op', put(1), 204],
    ['op', put(1), 409],
    ['reset', index, 409],
    ['reset', { entries: [] }, 400],
    ['reset', { ...index, entries: [FOLDER, {}] }, 400],
    ['reset', { ...index, missing: [entryOf('a').sha256] }, 204],
    [`object/${entryOf('a').sha256}`, {}, 404]
  ] as const)
    t.is((await post(action, body)).status, status, JSON.stringify(body))
  t.deepEqual(await (await post('version')).json(), index.version)
  for (const path of ['object/short', `op/${entryOf('a').sha256}`]) t.is((await send('PUT', path)).status, 405)
})

test('a replica holds the objects that it asked for and 64 more, until the index arrives', async (t) => {
  const { upload, post, has } = await open(t)
  await upload('0')
  const entries = [FOLDER, entryOf('0'), entryOf('9')]
  t.deepEqual(await (await post('missing', { entries })).json(), { missing: [entryOf('9').sha256] })
  const keys = Array.from({ length: 67 }, (_, index) => String(index))
  for (const key of keys.slice(1)) await upload(key)
  t.deepEqual(keys.filter(has), keys.slice(2))
  await post('reset', { version: { attempt: 1, seq: 1 }, entries: [entryOf('9')] })
  t.deepEqual(keys.filter(has), ['9'])
})

test('a nearly full disk refuses automatic backups, but not what the program stores', async (t) => {
  for (const [kind, status] of [
    [BACKUP_STORAGE, 507],
    [PROGRAM_STORAGE, 204]
  ] as const) {
    const { store, upload } = await open(t, kind)
    store.spareDisk = () => Promise.reject(new JobApiRefusal(507, 'nearly full'))
    t.is((await upload('a')).status, status)
  }
})
