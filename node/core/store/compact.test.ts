import { randomBytes } from 'node:crypto'
import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { within } from '../waiting.ts'
import { tableContent } from './_tables.ts'
import { createDatabase, section, SectionName } from './database.ts'
import { openStore, type Store } from './store.ts'

/** Compresses well, so a table does not have it as plain text. */
const SECRET = 'secret-'.repeat(200)
const LAST = { initial: (): unknown => 'none', apply: (_: unknown, record: unknown): unknown => record }

async function opened(
  t: ExecutionContext,
  dir = mkdtempSync(join(tmpdir(), 'swarm-compact-'))
): Promise<{ dir: string; store: Store; state: unknown }> {
  const store = await openStore({ dir })
  t.teardown(async () => {
    await store.close()
    rmSync(dir, { recursive: true, force: true })
  })
  return { dir, store, state: (await store.recover(LAST)).state }
}

function hasSecret(dir: string, unpack = tableContent): boolean {
  const files = readdirSync(join(dir, 'store')).map((name) => readFileSync(join(dir, 'store', name)))
  return files.some((bytes) => bytes.includes(SECRET) || unpack(bytes).includes(SECRET))
}

test('a purge removes text that compression hides from a plain search', async (t) => {
  const { dir, store: first } = await opened(t)
  await first.journal.append([SECRET])
  await first.snapshot(SECRET)
  await first.close()
  const { store } = await opened(t, dir)
  t.deepEqual([hasSecret(dir, (bytes) => bytes), hasSecret(dir)], [false, true])
  await store.purge(() => 'clean')
  t.false(hasSecret(dir))
})

test('a purge removes entries that earlier snapshots have deleted, from several tables', async (t) => {
  const { dir, store } = await opened(t)
  for (const entries of [3, 24, 3]) {
    for (let entry = 0; entry < entries; entry++) {
      await store.journal.append([SECRET, randomBytes(400_000)])
      await store.snapshot(SECRET)
    }
    await store.purge(() => 'clean')
    t.false(hasSecret(dir))
  }
})

test('a purge waits for an open iterator, which keeps old values on the disk', async (t) => {
  const { dir, store } = await opened(t)
  await store.journal.append([SECRET])
  const iterator = store.receipts.keys()
  const purging = store.purge(() => 'clean').then(() => true)
  t.is(await within(300, purging), undefined)
  await iterator.close()
  await purging
  t.false(hasSecret(dir))
})

test('the state survives a purge, even if one snapshot is damaged, and so do entries written meanwhile', async (t) => {
  const { dir, store } = await opened(t)
  await store.journal.append([SECRET])
  await Promise.all([store.purge(() => 'clean'), store.journal.append(['later'])])
  await store.close()
  const db = createDatabase(join(dir, 'store'))
  const snapshots = section(db, SectionName.snapshots)
  await snapshots.put((await snapshots.keys().all()).at(-1)!, Buffer.from('damaged'))
  await db.close()
  t.is((await opened(t, dir)).state, 'later')
})
