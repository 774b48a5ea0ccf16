import { existsSync } from 'node:fs'
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import test from 'ava'
import type { ExecutionContext } from 'ava'
import { createDatabase, section } from './database.ts'
import { sequenceKey } from './entry.ts'
import { openStore, type StoreOptions } from './store.ts'
import { STORE_VERSION } from './version.ts'

interface State {
  sum: number
  seen: number[]
  bytes: Uint8Array | undefined
}
interface Added {
  type: 'added'
  value: number
  bytes?: Uint8Array
  note?: string | undefined
}

const fold = {
  initial: (): State => ({ sum: 0, seen: [], bytes: undefined }),
  apply: (state: State, record: unknown): State => {
    const { value, bytes } = record as Added
    return { sum: state.sum + value, seen: [...state.seen, value].slice(-5), bytes: bytes ?? state.bytes }
  }
}

const added = (value: number, bytes?: Uint8Array): Added =>
  bytes === undefined ? { type: 'added', value } : { type: 'added', value, bytes }

async function folder(t: ExecutionContext): Promise<string> {
  const dir = await mkdtemp(join(tmpdir(), 'swarm-store-'))
  t.teardown(() => rm(dir, { recursive: true, force: true, maxRetries: 5 }))
  return dir
}

async function filled(options: StoreOptions, count: number): Promise<void> {
  const store = await openStore(options)
  await store.recover(fold)
  await Promise.all(Array.from({ length: count }, (_, i) => store.journal.append([added(i + 1)])))
  await store.close()
}

/** Opens the database of a closed store, with its journal. */
async function raw(dir: string) {
  const db = createDatabase(join(dir, 'store'))
  await db.open()
  return { db, journal: section(db, 'journal') }
}

test('recovery returns all records in order, with their byte arrays', async (t) => {
  const dir = await folder(t)
  const store = await openStore({ dir })
  t.deepEqual((await store.recover(fold)).state, fold.initial())
  await store.journal.append([added(1, Uint8Array.of(1, 2)), added(2)])
  await store.journal.append([added(3)])
  await store.close()
  const again = await openStore({ dir })
  const { state, replay } = await again.recover(fold)
  t.deepEqual(state, { sum: 6, seen: [1, 2, 3], bytes: Uint8Array.of(1, 2) })
  t.like(replay, { entries: 2, records: 3, truncated: false })
  t.is(again.journal.seq, 2)
  await again.close()
})

test('simultaneous appends share a batch and keep their order', async (t) => {
  const dir = await folder(t)
  const store = await openStore({ dir })
  await store.recover(fold)
  const order: number[] = []
  await Promise.all(
    [1, 2, 3, 4, 5].map(async (i) => {
      await store.journal.append([added(i)])
      order.push(i)
    })
  )
  t.deepEqual(order, [1, 2, 3, 4, 5])
  await store.close()
  const again = await openStore({ dir })
  t.deepEqual((await again.recover(fold)).state.seen, [1, 2, 3, 4, 5])
  await again.close()
})

test('an incomplete last entry is dropped, and its number is used again', async (t) => {
  const dir = await folder(t)
  await filled({ dir }, 3)
  const { db, journal } = await raw(dir)
  const bytes = await journal.get(sequenceKey(3))
  await journal.put(sequenceKey(3), bytes!.subarray(0, bytes!.length - 2))
  await db.close()
  const store = await openStore({ dir })
  const { state, replay } = await store.recover(fold)
  t.deepEqual(state.seen, [1, 2])
  t.true(replay.truncated)
  await store.journal.append([added(30)])
  await store.close()
  const again = await openStore({ dir })
  t.deepEqual((await again.recover(fold)).state.seen, [1, 2, 30])
  await again.close()
})

test('damage before the last entry is reported, and nothing is changed', async (t) => {
  for (const harm of ['flip', 'gap', 'swap']) {
    const dir = await folder(t)
    await filled({ dir }, 4)
    const { db, journal } = await raw(dir)
    const second = Buffer.from((await journal.get(sequenceKey(2)))!)
    if (harm === 'flip') second.writeUInt8(second.readUInt8(50) ^ 1, 50)
    if (harm === 'gap') await journal.del(sequenceKey(2))
    if (harm === 'flip') await journal.put(sequenceKey(2), second)
    if (harm === 'swap') await journal.put(sequenceKey(3), second)
    await db.close()
    const store = await openStore({ dir })
    await t.throwsAsync(
      store.recover(fold),
      { code: 'ERR_STORE_DAMAGED', message: /entry [23].*nothing was changed/ },
      harm
    )
    await store.close()
  }
})

test('a snapshot replaces old entries of the journal', async (t) => {
  const dir = await folder(t)
  const store = await openStore({ dir, snapshotEvery: 50 })
  let { state } = await store.recover(fold)
  for (let i = 0; i < 200; i++) {
    state = fold.apply(state, added(1))
    await store.journal.append([added(1)])
    store.onRecordsWritten(
      1,
      () => state,
      (error) => t.fail(String(error))
    )
  }
  await store.close()
  const again = await openStore({ dir })
  const recovered = await again.recover(fold)
  t.is(recovered.state.sum, 200)
  t.true(recovered.replay.records <= 150)
  await again.close()
})

test('the previous snapshot is used if the last one is damaged', async (t) => {
  const dir = await folder(t)
  for (const value of [1, 2]) {
    const store = await openStore({ dir, snapshotEvery: 10 })
    const { state } = await store.recover(fold)
    const records = Array.from({ length: 10 }, () => added(value))
    await Promise.all(records.map(async (record) => await store.journal.append([record])))
    const after = records.reduce(fold.apply, state)
    store.onRecordsWritten(
      10,
      () => after,
      (error) => t.fail(String(error))
    )
    await store.close()
  }
  const db = createDatabase(join(dir, 'store'))
  await db.open()
  const snapshots = section(db, 'snapshots')
  t.deepEqual(await snapshots.keys().all(), [sequenceKey(10), sequenceKey(20)])
  await snapshots.put(sequenceKey(20), Buffer.from('rubbish'))
  await db.close()
  const third = await openStore({ dir })
  const recovered = await third.recover(fold)
  t.is(recovered.replay.records, 10)
  t.is(recovered.state.sum, 30)
  await third.close()
})

test('a newer or unknown version is refused', async (t) => {
  const dir = await folder(t)
  await filled({ dir }, 2)
  const stamp = async (version: string): Promise<void> => {
    const { db } = await raw(dir)
    await section(db, 'meta').put('version', Buffer.from(version))
    await db.close()
  }
  await stamp(String(STORE_VERSION + 1))
  await t.throwsAsync(openStore({ dir }), {
    code: 'ERR_STORE_NEWER',
    message: new RegExp(`store version ${STORE_VERSION + 1}, this one reads up to ${STORE_VERSION}\\).*SWARM_DATA_DIR`)
  })
  await stamp('teapot')
  await t.throwsAsync(openStore({ dir }), { code: 'ERR_STORE_DAMAGED', message: /"teapot"/ })
})

test("a half-migrated store has this release's stamp, and remembers the version of its data", async (t) => {
  const dir = await folder(t)
  const seen: Array<[stamp: string, data: number]> = []
  for (const version of [2, STORE_VERSION]) {
    const store = await openStore({ dir })
    await store.setDataVersion(version)
    await store.close()
    const again = await openStore({ dir })
    const dataVersion = await again.dataVersion()
    await again.close()
    const { db } = await raw(dir)
    seen.push([Buffer.from((await section(db, 'meta').get('version'))!).toString(), dataVersion])
    await db.close()
  }
  t.deepEqual(seen, [
    [String(STORE_VERSION), 2],
    [String(STORE_VERSION), STORE_VERSION]
  ])
})

test('an error names a missing database file', async (t) => {
  const dir = await folder(t)
  await filled({ dir }, 1)
  const manifest = (await readFile(join(dir, 'store', 'CURRENT'), 'utf8')).trim()
  await writeFile(join(dir, 'store', manifest), 'rubbish')
  await t.throwsAsync(openStore({ dir }), { code: 'ERR_STORE_DAMAGED' })
  await rm(join(dir, 'store', 'CURRENT'))
  await t.throwsAsync(openStore({ dir }), {
    code: 'ERR_STORE_DAMAGED',
    message: /\/store is damaged \(its CURRENT file is missing.*loses .*receipts.*keeps its identity/
  })
  t.true(existsSync(join(dir, 'store', manifest)))
})

test('the error names a folder that cannot be created', async (t) => {
  const dir = await folder(t)
  await writeFile(join(dir, 'file'), '')
  await t.throwsAsync(openStore({ dir: join(dir, 'file', 'data') }), {
    code: 'ERR_STORE_ACCESS',
    message: /file\/data/
  })
})

const onLinux = process.platform === 'linux' ? test : test.skip
onLinux('[needs Linux] creating a folder below /proc fails at once', async (t) => {
  await t.throwsAsync(openStore({ dir: '/proc/swarm' }), { code: 'ERR_STORE_ACCESS', message: /\/proc\/swarm/ })
})

test('a process keeps others out and is named, and once it is killed, every entry is there whose append had resolved', async (t) => {
  const dir = await folder(t)
  const child = spawn(process.execPath, [fileURLToPath(new URL('_writer.ts', import.meta.url)), dir], {
    stdio: ['ignore', 'pipe', 'inherit']
  })
  t.teardown(() => child.kill('SIGKILL'))
  let confirmed = 0
  for await (const chunk of child.stdout) {
    confirmed = Math.max(confirmed, ...String(chunk).trim().split('\n').map(Number))
    if (confirmed < 200) continue
    const message = new RegExp(`in use by process ${child.pid}\\.`)
    await t.throwsAsync(openStore({ dir }), { code: 'ERR_STORE_LOCKED', message })
    // This closes its output, and that alone may end it.
    break
  }
  child.kill('SIGKILL')
  await once(child, 'exit')
  const store = await openStore({ dir })
  const { state, replay } = await store.recover(fold)
  t.true(replay.records >= confirmed, `confirmed ${confirmed}, kept ${replay.records}`)
  t.is(state.sum, replay.records)
  await store.close()
})

test('after a failed write, all appends fail', async (t) => {
  const dir = await folder(t)
  const store = await openStore({ dir })
  await store.recover(fold)
  await store.journal.append([added(1)])
  await store.close()
  await t.throwsAsync(store.journal.append([added(2)]), { code: 'ERR_STORE_WRITE', message: /the node is stopping/ })
  await t.throwsAsync(store.journal.append([added(3)]), { code: 'ERR_STORE_WRITE' })
})
