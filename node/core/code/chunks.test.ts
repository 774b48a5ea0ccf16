import { execFile } from 'node:child_process'
import * as fs from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { promisify } from 'node:util'
import test, { type ExecutionContext } from 'ava'
import { MAX_CACHED_BUNDLES } from './chunks.ts'

/** A bundle whose `answer` loads a second chunk. `run` loads it in a new process, and may call that function. */
function makeBundle(t: ExecutionContext) {
  const folder = fs.mkdtempSync(join(tmpdir(), 'swarm-chunks-'))
  t.teardown(() => fs.rmSync(folder, { recursive: true, force: true }))
  const write = (name: string, exports: string): void =>
    fs.writeFileSync(join(folder, name), `(function(require,module){module.exports=${exports}})`)
  write('main.js', "{answer(){return require('node:path').basename(require('./late.js'))}}")
  write('late.js', "'/one'")
  const run = async (digest: string, call = '.answer()'): Promise<string> => {
    const program = `
      const { loadBundle } = await import(${JSON.stringify(new URL('chunks.ts', import.meta.url).href)})
      ;(await import('node:module')).enableCompileCache('cache')
      console.log(loadBundle(process.cwd(), 'main.js', '${digest}')${call})`
    const options = { cwd: folder, env: {} }
    return (await promisify(execFile)(process.execPath, ['--input-type=module', '-e', program], options)).stdout.trim()
  }
  const caches = () => fs.globSync(join(folder, 'cache/**/main.js'))
  return { write, run, caches }
}

test('the code cache gains the functions that have run, is then used as it is, and is replaced if damaged', async (t) => {
  const { run, caches } = makeBundle(t)
  await run('a', '')
  const [cache = ''] = caches()
  const beforeCall = fs.statSync(cache)
  t.is(await run('a'), 'one')
  const afterCall = fs.statSync(cache)
  t.true(afterCall.size > beforeCall.size)
  t.is(await run('a'), 'one')
  t.is(fs.statSync(cache).ino, afterCall.ino)

  fs.writeFileSync(cache, fs.readFileSync(cache).fill(0, 100))
  t.is(await run('a'), 'one')
  t.not(fs.statSync(cache).ino, afterCall.ino)
})

test('another bundle of the same length runs its own code, and old caches are removed', async (t) => {
  const { write, run, caches } = makeBundle(t)
  for (let version = 0; version <= MAX_CACHED_BUNDLES; version++) {
    write('late.js', `'/${version}'`)
    t.is(await run(`v${version}`), String(version))
  }
  t.is(caches().length, MAX_CACHED_BUNDLES)
})
