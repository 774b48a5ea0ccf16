import { execFileSync } from 'node:child_process'
import { createHash, randomUUID } from 'node:crypto'
import * as fs from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { buffer } from 'node:stream/consumers'
import { zstdDecompressSync } from 'node:zlib'
import test, { type ExecutionContext } from 'ava'
import { PackCache } from './pack-cache.ts'
import { createSettledCheck } from '../settled.ts'
import { GroupPacker } from './pack-groups.ts'
import { packDirectory } from './pack.ts'
import { selectEntries } from './select.ts'
import { writeTar } from './write-tar.ts'

function folders(t: ExecutionContext): { dir: string; into: string } {
  const into = fs.mkdtempSync(join(tmpdir(), 'swarm-groups-'))
  t.teardown(() => fs.rmSync(into, { recursive: true }))
  fs.mkdirSync(join(into, 'dir'))
  return { dir: join(into, 'dir'), into }
}

function bytesFrom(seed: string, outputLength: number): Buffer {
  return createHash('shake128', { outputLength }).update(seed).digest()
}

test('segments are one zstd frame with the plain tar stream', async (t) => {
  const { dir, into } = folders(t)
  const seed = randomUUID()
  t.log(seed)
  const long = 'd'.repeat(150)
  fs.mkdirSync(join(dir, long))
  const sizes = [0, 1, 512, 4095, 4096, 9999, 2 ** 17, 2 ** 20 + 2 ** 17, 2_500_001]
  // Content with these periods begins with a repeat offset.
  for (const period of [1, 4, 8, 13, 300_000])
    for (const size of sizes)
      for (const folder of size < 2 ** 20 ? ['', long] : [''])
        fs.writeFileSync(join(dir, folder, `${size}-${period}`), Buffer.alloc(size, bytesFrom(seed + size, period)))
  fs.symlinkSync(long, join(dir, 'link'))
  const { file } = await packDirectory(dir, { into })
  const { entries } = await selectEntries(dir, { maxEntries: 1000 })
  // This decoder stops after the first frame.
  const input = zstdDecompressSync(fs.readFileSync(file))
  t.true(input.equals(await buffer(writeTar(dir, entries, { files: 0, bytes: 0, leftOut: [] }))))
  fs.mkdirSync(join(into, 'out'))
  execFileSync('tar', ['xf', '-', '-C', join(into, 'out')], { input })
  execFileSync('diff', ['-r', dir, join(into, 'out')])
})

for (const [age, aheadMs] of [
  ['recent', 0],
  ['old', 3_600_000]
] as const)
  test(`the cache never changes the archive of ${age} files`, async (t) => {
    const { dir, into } = folders(t)
    const cache = new PackCache(() => Date.now() + aheadMs)
    t.teardown(() => cache.stop())
    const write = (name: string, text: string, size: number): void => {
      fs.writeFileSync(join(dir, name), text.repeat(size))
      fs.utimesSync(join(dir, name), 1e9, 1e9)
    }
    let last = ''
    const edits = [
      () => ['a', 'b', 'c', 'd'].map((name, at) => write(name, name, 120 ** at)),
      () => {},
      () => write('b', 'x', 120),
      () => write('d', 'x', 120 ** 3),
      () => fs.chmodSync(join(dir, 'c'), 0o755),
      () => fs.renameSync(join(dir, 'a'), join(dir, 'b')),
      () => fs.symlinkSync('b', join(dir, 'a')),
      () => fs.writeFileSync(last, Buffer.alloc(100), { flag: 'r+' })
    ]
    for (const edit of edits) {
      edit()
      const fresh = await packDirectory(dir, { into })
      t.deepEqual(await packDirectory(dir, { into, cache }), fresh, String(edit))
      last = fresh.file
    }
  })

test('the timestamps of a file that has just changed are not trusted, whatever its mtime', (t) => {
  const { dir } = folders(t)
  fs.utimesSync(dir, 1e9, 1e9)
  t.false(createSettledCheck(Date.now())(dir, fs.statSync(dir)))
})

test('a file that is overwritten while it is read is packed again, and one that only grows is named', async (t) => {
  const { dir } = folders(t)
  const packWhile = async (flag: string): Promise<string[]> => {
    fs.writeFileSync(join(dir, 'log'), bytesFrom('', 3 << 20))
    const written = { files: 0, bytes: 0, leftOut: [] }
    const blocks = new GroupPacker(written, undefined, 0).pack(dir, [{ path: 'log', type: 'file', sizeBytes: 0 }])
    for await (const _ of blocks) fs.writeFileSync(join(dir, 'log'), randomUUID(), { flag })
    return written.leftOut
  }
  await t.throwsAsync(packWhile('r+'), { message: /^'log' changed while it was packed/ })
  t.deepEqual(await packWhile('a'), ['log: it grew while it was packed, so its end is missing'])
})

test('a recent large file is reused only if its content is the same, whatever its timestamps say', async (t) => {
  const { dir, into } = folders(t)
  const file = join(dir, 'model.pt')
  fs.writeFileSync(file, bytesFrom('', 3 << 20))
  const cache = new PackCache(Date.now, into)
  t.teardown(() => cache.stop())
  const pack = async () => await packDirectory(dir, { into: fs.mkdtempSync(join(into, 'job-')), cache, mayPatch: true })
  const { sha256 } = await pack()
  for (let round = 0; round < 2; round++) {
    const again = await pack()
    t.is(again.sha256, sha256)
    t.true((again.parts?.patch.sizeBytes ?? Infinity) < 1000)
  }
  // A write through a memory map changes no timestamp, so it looks like another checksum under the same key.
  const cached = cache.take(dir)!
  for (const group of cached.groups.values()) group.contentCrc ^= 1
  cache.put(dir, cached)
  t.is((await pack()).parts, undefined)
})

test('a file that never stops changing is an error that names it', async (t) => {
  const { dir, into } = folders(t)
  fs.writeFileSync(join(dir, 'runs.db'), bytesFrom('', 3 << 20))
  let next = setImmediate(function write() {
    for (const flag of ['r+', 'a']) fs.writeFileSync(join(dir, 'runs.db'), randomUUID(), { flag })
    next = setImmediate(write)
  })
  const packing = packDirectory(dir, { into }).finally(() => clearImmediate(next))
  await t.throwsAsync(packing, { message: /^'runs.db' changed while it was packed/ })
})
