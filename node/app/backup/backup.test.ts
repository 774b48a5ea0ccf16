import { randomBytes } from 'node:crypto'
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync
} from 'node:fs'
import { writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { Readable } from 'node:stream'
import { buffer } from 'node:stream/consumers'
import { zstdDecompressSync } from 'node:zlib'
import test, { type ExecutionContext } from 'ava'
import { loadConfig } from '../../core/config/index.ts'
import { checkNotRestoring } from '../../core/disk/restored.ts'
import { createDatabase } from '../../core/store/database.ts'
import { dumpDatabase } from '../../core/store/dump.ts'
import { sequenceKey } from '../../core/store/entry.ts'
import { loadOrCreateIdentity } from '../../network/p2p/identity.ts'
import { backUp, PASSPHRASE, restore, WORK_FACTOR } from './_backups.ts'
import { decrypt, encrypt } from './encryption.ts'
import { readManifest } from './format.ts'
import { findSource } from './source.ts'
import { takeOwnership } from '../../core/store/ownership.ts'

function put(dir: string, files: Record<string, string | Buffer>): void {
  for (const [path, content] of Object.entries(files)) {
    mkdirSync(dirname(join(dir, path)), { recursive: true })
    writeFileSync(join(dir, path), content)
  }
}

function setUp(t: ExecutionContext) {
  const dir = mkdtempSync(join(tmpdir(), 'swarm-backup-'))
  t.teardown(() => rmSync(dir, { recursive: true }))
  const old = join(dir, 'old')
  takeOwnership(old)
  put(old, { 'jobs/j-1/log': randomBytes(300_000) })
  const { peer } = loadOrCreateIdentity(join(old, 'identity.key'))
  return { dir, old, peer, file: join(dir, 'node.age'), fresh: join(dir, 'new') }
}

async function putEntries(dataDir: string, entries: Record<string, string>): Promise<void> {
  await using db = createDatabase(join(dataDir, 'store'))
  for (const [key, value] of Object.entries(entries)) await db.put(key, Buffer.from(value))
}

test("state that it does not know is included, caches and other people's files are not", async (t) => {
  const { dir, old, peer, file, fresh } = setUp(t)
  const kept = { 'later.json': '{}', 'blobs/aa': 'own', 'saved/j-1/note.json': JSON.stringify({ requester: peer }) }
  const left = { 'blob-cache/x': '', 'work/x': '', 'blobs/bb': '', 'saved/j-2/note.json': '{"requester":"other"}' }
  put(old, { ...kept, ...left })
  put(dir, { 'dotfiles.json': '{"name":"linked"}', 'new/environments/ray-2.0-py3.12-x86_64': '' })
  symlinkSync(join(dir, 'dotfiles.json'), join(old, 'config.json'))
  await putEntries(old, { '!later!kéy': 'value', '!blobs!aa j-1': '{}', '!blobs!bb j-2/1': '{}' })
  await backUp(old, file)
  t.like(await restore(file, fresh), { peer, warnings: [] })
  for (const path of [...Object.keys(kept), 'identity.key', 'jobs/j-1/log'])
    t.true(readFileSync(join(fresh, path)).equals(readFileSync(join(old, path))), path)
  for (const path of Object.keys(left)) t.false(existsSync(join(fresh, path)), path)
  for (const path of [file, join(fresh, 'identity.key')]) t.is(statSync(path).mode & 0o777, 0o600)
  t.true(existsSync(join(fresh, 'environments/ray-2.0-py3.12-x86_64')))
  t.is(loadConfig({ dataDir: fresh }, {}).config.name, 'linked')
  await using db = createDatabase(join(fresh, 'store'))
  t.is(await db.get<string, string>('!later!kéy', { valueEncoding: 'utf8' }), 'value')
})

test('the store is that of one moment, although it changes during the backup', async (t) => {
  const { old, file, fresh } = setUp(t)
  await using db = createDatabase(join(old, 'store'))
  const keys = Array.from({ length: 300 }, (_, at) => `!jobs!${at}`)
  let round = 0
  const rewrite = async (): Promise<void> => {
    const value = Buffer.alloc(8000, ++round)
    await db.batch(keys.map((key) => ({ type: 'put', key, value })))
  }
  await rewrite()
  async function* dump(): AsyncGenerator<Buffer> {
    for await (const chunk of dumpDatabase(db)) {
      yield* [chunk.subarray(0, 3), chunk.subarray(3)]
      await rewrite()
    }
  }
  await backUp(old, file, { source: { dataDir: old, settings: [], dump } })
  await restore(file, fresh)
  await using copy = createDatabase(join(fresh, 'store'))
  t.true(round > 3)
  t.deepEqual(
    (await copy.values({ gt: '!jobs!' }).all()).map(([first]) => first),
    keys.map(() => 1)
  )
})

test('paths into the data directory follow it, and missing dataset files are reported', async (t) => {
  const { dir, old, file, fresh } = setUp(t)
  const service = (root: string) => ({ data: [`${root}/fine-tuning/m`, `${old}er/m`], command: [`${old}/run`] })
  put(old, { 'services/chat/service.json': JSON.stringify(service(old)) })
  await putEntries(old, {
    '!data!name p': JSON.stringify({ name: 'p', path: join(dir, 'gone') }),
    [`!data!file ${old}/a`]: JSON.stringify({ output: `${old}/replicas/chat` })
  })
  await backUp(old, file)
  const { warnings, workloads } = await restore(file, fresh)
  t.deepEqual(workloads, [{ kind: 'service', name: 'chat' }])
  t.regex(warnings.join(), /dataset p .*gone, or make that a symbolic link/)
  t.deepEqual(JSON.parse(readFileSync(join(fresh, 'services/chat/service.json'), 'utf8')), service(fresh))
  await using db = createDatabase(join(fresh, 'store'))
  t.deepEqual(await db.get<string, object>(`!data!file ${fresh}/a`, { valueEncoding: 'json' }), {
    output: `${fresh}/replicas/chat`
  })
})

test('settings from flags and variables are restored, except for the socket', async (t) => {
  const { dir, old, file, fresh } = setUp(t)
  put(old, { 'config.json': JSON.stringify({ only: 'anyone', apiSocket: join(dir, 'socket') }) })
  const flags = {
    only: 'mine',
    allow: 'me',
    offer: false,
    priceMicroPerGpuHour: '1500',
    maxTermMs: '90m',
    notify: '',
    dhtNodes: '',
    packageIndexes: ''
  }
  const loaded = loadConfig({ dataDir: old, ...flags }, { SWARM_NETWORK: 'lab', SWARM_MESH_PORTS: '5000-5100' })
  t.deepEqual((await backUp(old, file, { source: await findSource(loaded) })).warnings, [])
  await restore(file, fresh)
  t.deepEqual(loadConfig({ dataDir: fresh }, {}).config, { ...loaded.config, dataDir: fresh, apiSocket: undefined })
})

test('a wrong passphrase and truncated, altered or foreign files restore nothing', async (t) => {
  const { old, file, fresh } = setUp(t)
  await backUp(old, file)
  await t.throwsAsync(restore(file, fresh, { passphrase: 'wrong' }), { code: 'ERR_BACKUP_PASSPHRASE' })
  const whole = readFileSync(file)
  const payloadAt = whole.indexOf('\n', whole.indexOf('\n--- ') + 1) + 17
  const cuts = [0, 10, 70, payloadAt - 5, payloadAt, payloadAt + 4 * 65_552, 200_000, whole.length - 1]
  const altered = whole.map((byte, at) => (at === 250_000 ? byte ^ 1 : byte))
  for (const bytes of [
    ...cuts.map((end) => whole.subarray(0, end)),
    altered,
    Buffer.concat([whole, Buffer.alloc(1)])
  ]) {
    writeFileSync(file, bytes)
    await t.throwsAsync(restore(file, fresh), { code: 'ERR_BACKUP_DAMAGED' }, `${bytes.length} bytes`)
  }
  for (const content of ['a letter', encrypt(Readable.from([Buffer.from('a letter')]), PASSPHRASE, WORK_FACTOR)]) {
    await writeFile(file, content)
    await t.throwsAsync(restore(file, fresh), { code: 'ERR_BACKUP_FOREIGN' })
  }
  t.throws(() => readManifest('{"format":2}', file), { code: 'ERR_BACKUP_NEWER' })
  t.false(existsSync(fresh))
})

test('neither command overwrites anything', async (t) => {
  const { dir, old, file, fresh } = setUp(t)
  await backUp(old, file)
  await t.throwsAsync(backUp(old, file), { code: 'ERR_BACKUP_EXISTS' })
  const late = join(dir, 'late')
  await t.throwsAsync(backUp(old, late, { onProgress: () => writeFileSync(late, 'mine') }), {
    code: 'ERR_BACKUP_EXISTS'
  })
  t.is(readFileSync(late, 'utf8'), 'mine')
  await t.throwsAsync(restore(file, old), { message: /already has a node/ })
  put(fresh, { jobs: 'mine' })
  await t.throwsAsync(restore(file, fresh), { message: /already has jobs/ })
  t.deepEqual(readdirSync(fresh), ['jobs'])
})

test("a restore refuses the user's files under a node's names, also those that the backup lacks", async (t) => {
  const { dir, old, file } = setUp(t)
  await backUp(old, file)
  for (const name of ['storage', 'restoring']) {
    const into = join(dir, `with-${name}`)
    put(into, { [`${name}/thesis`]: 'mine' })
    await t.throwsAsync(restore(file, into), { code: 'ERR_STORE_FOREIGN' })
    t.deepEqual(readdirSync(into, { recursive: true }), [name, `${name}/thesis`])
  }
})

test('an interruption, or a node that stops in the middle, leaves no file', async (t) => {
  const { dir, old, file, fresh } = setUp(t)
  const interrupted = () => {
    const stop = new AbortController()
    return { signal: stop.signal, onProgress: () => stop.abort(new Error('Ctrl+C')) }
  }
  await t.throwsAsync(backUp(old, file, interrupted()), { message: 'Ctrl+C' })
  const source = { dataDir: old, settings: [], dump: () => Readable.from([Buffer.from('["!jobs!a",""]\n')]) }
  await t.throwsAsync(backUp(old, file, { source }), { code: 'ERR_BACKUP_INCOMPLETE' })
  t.deepEqual(readdirSync(dir), ['old'])
  await backUp(old, file)
  await t.throwsAsync(restore(file, fresh, interrupted()), { message: 'Ctrl+C' })
  t.false(existsSync(fresh))
})

test('a workload that is updated during the backup fails it', async (t) => {
  const { old, file } = setUp(t)
  put(old, { 'maps/m/program.tar.zst': 'first' })
  const onProgress = (_: number, totalBytes?: number): void => {
    if (totalBytes !== undefined) put(old, { 'maps/m/program.tar.zst': 'second' })
  }
  await t.throwsAsync(backUp(old, file, { onProgress }), { message: /workload was updated/ })
  t.false(existsSync(file))
})

test('a restore that was killed while it moved files blocks the start, and can be repeated', async (t) => {
  const { old, peer, file, fresh } = setUp(t)
  await backUp(old, file)
  put(fresh, {
    'identity.key': 'moved',
    'restoring/files/jobs/x': '',
    'restoring/moving.json': '["identity.key","jobs"]'
  })
  t.throws(() => checkNotRestoring(fresh), { message: /swarm restore/ })
  await restore(file, fresh)
  t.notThrows(() => checkNotRestoring(fresh))
  t.is(loadOrCreateIdentity(join(fresh, 'identity.key')).peer, peer)
})

test('a backup may lie beside the data directory, but not in it', async (t) => {
  const { dir, old } = setUp(t)
  symlinkSync(old, join(dir, 'link'))
  for (const folder of ['old', 'old/jobs', 'link'])
    await t.throwsAsync(backUp(old, join(dir, folder, 'node.age')), { message: /inside the data directory/ })
  mkdirSync(`${old}er`)
  await t.notThrowsAsync(backUp(old, `${old}er/node.age`))
})

test('a damaged journal fails the backup, unless only its last entry is incomplete', async (t) => {
  const { old, file } = setUp(t)
  await putEntries(old, { [`!journal!${sequenceKey(1)}`]: 'cut' })
  await backUp(old, `${file}.1`)
  await putEntries(old, { [`!journal!${sequenceKey(2)}`]: 'cut' })
  await t.throwsAsync(backUp(old, file), { code: 'ERR_STORE_DAMAGED' })
  t.false(existsSync(file))
})

test("event logs keep the text of the node's own jobs only", async (t) => {
  const { old, file, fresh } = setUp(t)
  const own = '{"job":"j-1","detail":"mine"}\n'
  const log = `${own}{"job":"j-2","detail":"theirs"}\n{"t":1,"reason":"j-2: theirs"}\n{"detail":"thei`
  put(old, { 'events.ndjson.1': log, 'other.1': log, 'config.json': JSON.stringify({ eventLog: join(old, 'other') }) })
  await putEntries(old, { '!jobs!j-1': '{}' })
  await backUp(old, file)
  await restore(file, fresh)
  t.is(readFileSync(join(fresh, 'events.ndjson.1'), 'utf8'), `${own}{"job":"j-2"}\n{"t":1}\n`)
  t.false(existsSync(join(fresh, 'other.1')))
})

for (const version of ['2', '3'])
  test(`the manifest of a store of version ${version} says so`, async (t) => {
    const { old, file, fresh } = setUp(t)
    const entries = { '!jobs!a': 'a'.repeat(2_000_000), '!meta!version': version, '!receipts!b': 'b' }
    await putEntries(old, entries)
    await backUp(old, file)
    const archive = zstdDecompressSync(await buffer(decrypt(file, PASSPHRASE)))
    t.is(/"storeVersion": (\d+)/.exec(archive.toString())?.[1], version)
    await restore(file, fresh)
    await using db = createDatabase(join(fresh, 'store'))
    for (const [key, value] of Object.entries(entries))
      t.true((await db.get<string, string>(key, { valueEncoding: 'utf8' })) === value, key)
  })
