import * as fs from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { BUNDLE_CACHE, MAX_ENTRIES, withBundleCache } from './bundle-cache.ts'

const asRoot = process.getuid?.() === 0 ? test : test.skip
const OTHER_USER = 54_321

function write(path: string, text: string): void {
  fs.mkdirSync(dirname(path), { recursive: true, mode: 0o755 })
  fs.writeFileSync(path, text)
}

/** A small clone. `start` copies it to a new home, and resolves with the number of the build that the copy gets. */
function makeClone(t: ExecutionContext) {
  const folder = fs.mkdtempSync(join(tmpdir(), 'swarm-bundle-cache-'))
  t.teardown(() => fs.rmSync(folder, { recursive: true, force: true }))
  const root = join(folder, 'clone')
  const own = ['package.json', 'node/a.ts', 'protocol/b.ts', 'proto/c.js']
  const packages = ['node_modules/used/index.js', 'node_modules/.package-lock.json']
  for (const path of [...own, ...packages, 'scripts/bundle.ts']) write(join(root, path), '')
  let builds = 0
  const start = async (isFailing = false): Promise<number> => {
    const home = fs.mkdtempSync(join(folder, 'home-'))
    const copy = join(home, 'swarm', '0')
    for (const path of own) fs.cpSync(join(root, path), join(copy, path))
    for (const path of packages) fs.cpSync(join(root, path), join(home, path))
    const output = join(copy, 'bundle', 'page', 'page.js')
    await withBundleCache(root, copy, async () => {
      write(output, String(++builds))
      if (isFailing) await Promise.reject(new Error('syntax error'))
    })
    return Number(fs.readFileSync(output, 'utf8'))
  }
  const cache = join(root, BUNDLE_CACHE)
  const entries = () => fs.readdirSync(cache).map((name) => join(cache, name))
  return { root, cache, start, entries }
}

test('homes that start together or later share one build', async (t) => {
  const { start } = makeClone(t)
  t.deepEqual([...(await Promise.all([start(), start(), start()])), await start()], [1, 1, 1, 1])
})

test('a change to any input is built, a change back is not, and the cache stays small', async (t) => {
  const { root, start, entries } = makeClone(t)
  let build = await start()
  const inputs = ['node/a.ts', 'node_modules/used/index.js', 'node_modules/.package-lock.json', 'scripts/bundle.ts']
  for (const path of inputs) {
    write(join(root, path), 'changed')
    t.is(await start(), ++build, path)
  }
  write(join(root, 'scripts/bundle.ts'), '')
  t.is(await start(), build - 1)
  t.is(entries().length, MAX_ENTRIES)
})

test('a failed build is not kept, and a damaged entry is replaced', async (t) => {
  const { start, entries } = makeClone(t)
  await t.throwsAsync(start(true), { message: 'syntax error' })
  t.is(await start(), 2)
  const [entry = ''] = entries()
  fs.writeFileSync(entry, fs.readFileSync(entry).fill('7', fs.statSync(entry).size - 1))
  t.deepEqual([await start(), await start()], [3, 3])
  fs.truncateSync(entry)
  t.deepEqual([await start(), await start()], [4, 4])
})

test('the cache is ignored where more users can write than in the code', async (t) => {
  const { root, cache, start, entries } = makeClone(t)
  let build = await start()
  for (const path of [...entries(), cache, dirname(cache)]) {
    fs.chmodSync(path, 0o775)
    t.is(await start(), ++build, path)
    fs.chmodSync(path, 0o755)
  }
  for (const path of [join(root, 'node_modules'), dirname(cache)]) fs.chmodSync(path, 0o775)
  t.is(await start(), 2)
})

asRoot("[needs root] another user's entry is ignored, unless that user owns the clone", async (t) => {
  const { root, start, entries } = makeClone(t)
  await start()
  fs.chownSync(entries()[0] ?? '', OTHER_USER, OTHER_USER)
  t.is(await start(), 2)
  for (const path of [join(root, 'node_modules'), ...entries()]) fs.chownSync(path, OTHER_USER, OTHER_USER)
  t.is(await start(), 2)
})

asRoot("[needs root] root leaves no folder in a user's clone that the user cannot empty", async (t) => {
  const { root, cache, start } = makeClone(t)
  fs.chownSync(join(root, 'node_modules'), OTHER_USER, OTHER_USER)
  t.deepEqual([await start(), await start()], [1, 1])
  for (const folder of [cache, dirname(cache)]) t.is(fs.statSync(folder).uid, OTHER_USER)
})
