import { randomBytes } from 'node:crypto'
import { cpSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { isDeepStrictEqual } from 'node:util'
import test, { type ExecutionContext } from 'ava'
import { Level } from 'level'
import { createRng } from '../../../protocol/rng.ts'
import { confirmRecoveries, isOwnerOnly, recoveryWarnings } from '../state/recoveries.ts'
import { openStore, type Store } from './store.ts'
import { storedJson } from './database.ts'
import { isDamagedTable } from './file-damage.ts'

const seed = Number(process.env['SWARM_SEED'] ?? 1)
const json = (value: unknown): Buffer => Buffer.from(JSON.stringify(value))
const rule = (name: string, only = 'mine') => json({ name, path: `/data/${name}`, addedAt: 1, only })

function scratch(t: ExecutionContext): string {
  const dir = mkdtempSync(join(tmpdir(), 'swarm-damage-'))
  t.teardown(() => rmSync(dir, { recursive: true, force: true }))
  return dir
}

async function withStore<T>(dir: string, use: (store: Store) => Promise<T>): Promise<T> {
  const store = await openStore({ dir })
  try {
    return await use(store)
  } finally {
    await store.close()
  }
}

async function writeRules({ data, history }: Store, name: string): Promise<void> {
  await data.put(`prints ${name}`, json(['a1', 'b2']))
  await data.put(`result /out/${name}`, json({ names: [name] }))
  await history.batch([{ type: 'put', key: `cost/map/${name}`, value: json({ jobs: [], settled: [{ micro: 5 }] }) }])
  await data.put(`name ${name}`, rule(name))
}

const readRules = async ({ data, history }: Store) => [
  await data.iterator({ gte: 'name ', lt: 'name!' }).all(),
  await data.getMany(['scans', 'notes'].flatMap((name) => [`prints ${name}`, `result /out/${name}`])),
  await history.iterator({ gt: 'cost/', lt: 'cost/~' }).all()
]

test('after each of 200 flipped bits, the rules are as they were, or no work goes out', async (t) => {
  t.timeout(300_000)
  const original = scratch(t)
  // Opening it again moves the first rules from the log into a table.
  await withStore(original, (store) => writeRules(store, 'scans'))
  const expected = await withStore(original, (store) => writeRules(store, 'notes').then(() => readRules(store)))
  const bytes = readdirSync(join(original, 'store'))
    .filter((name) => /\.(log|ldb)$|^MANIFEST/.test(name))
    .flatMap((name) => [...readFileSync(join(original, 'store', name)).keys()].map((at) => ({ name, at })))
  const rng = createRng(seed)
  const counts = { intact: 0, held: 0, refused: 0 }
  for (let flip = 0; flip < 200; flip++) {
    const dir = scratch(t)
    cpSync(original, dir, { recursive: true })
    const { name, at } = bytes[rng.below(bytes.length)]!
    const content = readFileSync(join(dir, 'store', name))
    content[at]! ^= 1 << rng.below(8)
    writeFileSync(join(dir, 'store', name), content)
    const found = await withStore(dir, readRules).catch((error: Error) => error)
    const outcome = found instanceof Error ? 'refused' : isOwnerOnly(dir) ? 'held' : 'intact'
    counts[outcome]++
    const where = `seed ${seed}, byte ${at} of ${name}`
    if (outcome === 'intact') t.true(isDeepStrictEqual(found, expected), where)
    if (outcome === 'refused') t.like(found, { name: 'StoreError' }, where)
  }
  t.log(`seed ${seed}: ${JSON.stringify(counts)}`)
  t.true(Object.values(counts).every((count) => count > 0))
})

test('after a flipped bit in the word `only`, one start fails, and the next names the dataset', async (t) => {
  const dir = scratch(t)
  await withStore(dir, ({ data }) => data.put('name scans', rule('scans')))
  await withStore(dir, readRules)
  const table = join(dir, 'store', readdirSync(join(dir, 'store')).find((name) => name.endsWith('.ldb'))!)
  writeFileSync(table, readFileSync(table, 'latin1').replace('only', 'nnly'), 'latin1')
  await t.throwsAsync(withStore(dir, readRules), { code: 'ERR_STORE_DAMAGED' })
  t.like(storedJson((await withStore(dir, ({ data }) => data.get('name scans')))!), { only: 'mine' })
  t.regex(recoveryWarnings(dir).join(), /the rule of dataset scans is damaged/)
  confirmRecoveries(dir)
  await withStore(dir, readRules)
  t.false(isOwnerOnly(dir))
})

test('a last write that a power cut tore is no damage', async (t) => {
  const original = scratch(t)
  await withStore(original, async ({ data }) => {
    await data.put('name scans', rule('scans'))
    await data.put('set large', Buffer.alloc(70_000, 'manifest'))
    const name = join('store', readdirSync(join(original, 'store')).find((each) => each.endsWith('.log'))!)
    const log = readFileSync(join(original, name))
    const tornLogs = [
      log.subarray(0, -1),
      log.subarray(0, 4096),
      Buffer.from(log).fill(0, 4096),
      Buffer.from(log).fill(0, 4096, 8192)
    ]
    for (const torn of tornLogs) {
      const dir = scratch(t)
      cpSync(original, dir, { recursive: true })
      writeFileSync(join(dir, name), torn)
      t.deepEqual(await withStore(dir, (store) => store.data.keys().all()), ['name scans'])
      t.deepEqual(recoveryWarnings(dir), [])
    }
  })
})

test('a rule without a checksum is no damage, and one that differs from its checksum is named until the owner confirms', async (t) => {
  const dir = scratch(t)
  const putWithoutChecksum = async (only: string): Promise<void> => {
    await using db = new Level(join(dir, 'store'))
    await db.put('!data!name scans', rule('scans', only).toString())
  }
  const warnings = () => withStore(dir, async () => recoveryWarnings(dir).join())
  await putWithoutChecksum('mine')
  t.is(await warnings(), '')
  await putWithoutChecksum('friends')
  for (const start of ['first', 'second']) t.regex(await warnings(), /the rule of dataset scans is damaged/, start)
  confirmRecoveries(dir)
  await withStore(dir, ({ data }) => data.del('name scans'))
  t.is(await warnings(), '')
})

/** The table that LevelDB writes for one value. It does not compress random bytes. */
async function tableOf(t: ExecutionContext, value: Buffer): Promise<Buffer> {
  const dir = scratch(t)
  const db = new Level<string, Buffer>(dir, { valueEncoding: 'buffer' })
  await db.put('key', value)
  await db.close()
  // Opening it again moves the log into a table.
  await db.open()
  await db.close()
  return readFileSync(join(dir, readdirSync(dir).find((name) => name.endsWith('.ldb'))!))
}

/** The five bytes that end an uncompressed block with this content. */
function trailerOf(block: Buffer): Buffer {
  let crc = -1
  for (const byte of [...block, 0]) {
    crc ^= byte
    for (let bit = 0; bit < 8; bit++) crc = (crc >>> 1) ^ (crc & 1 ? 0x82f63b78 : 0)
  }
  const trailer = Buffer.alloc(5)
  trailer.writeUInt32LE((((~crc >>> 15) | (~crc << 17)) + 0xa282ead8) >>> 0, 1)
  return trailer
}

test('bytes of a value that look like the end of a block are no damage, and hide none', async (t) => {
  const value = randomBytes(500)
  const plain = await tableOf(t, value)
  const head = plain.subarray(0, plain.indexOf(value))
  for (const at of [100, 300]) trailerOf(Buffer.concat([head, value.subarray(0, at)])).copy(value, at)
  const table = await tableOf(t, value)
  t.is(table.indexOf(Buffer.concat([head, value])), 0)
  t.false(isDamagedTable(table))
  const footerAt = table.length - 48
  const isNoticed = (at: number): boolean => isDamagedTable(Buffer.from(table.with(at, table[at]! ^ 1)))
  t.true(Array.from({ length: footerAt }, (_, at) => at).every(isNoticed))
})
