import { execFileSync } from 'node:child_process'
import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test from 'ava'
import { highestFirst } from '../image.ts'

test('a layer that an image has twice is mounted once, where it hides more', (t) => {
  t.deepEqual(highestFirst(['empty', 'system', 'empty', 'own']), ['own', 'empty', 'system'])
})

test('root looks into no folder to which a package leads by a link', (t) => {
  const dir = mkdtempSync(join(tmpdir(), 'swarm-attach-'))
  t.teardown(() => rmSync(dir, { recursive: true }))
  mkdirSync(join(dir, 'layer/etc/fonts'), { recursive: true })
  writeFileSync(join(dir, 'layer/etc/ld.so.preload'), '')
  symlinkSync('fonts', join(dir, 'layer/etc/link'))
  symlinkSync('/', join(dir, 'layer/host'))
  // Without input, the program ends at once and leaves its functions.
  const look = (path: string) =>
    execFileSync(
      'python3',
      ['-B', '-c', `import attach, sys; print(*attach.folders_below("layer", sys.argv[1]))`, path],
      {
        cwd: dir,
        env: { ...process.env, PYTHONPATH: import.meta.dirname },
        encoding: 'utf8',
        stdio: ['ignore', 'pipe', 'pipe']
      }
    ).trim()
  t.is(look('etc'), 'fonts')
  t.is(look('missing/etc'), '')
  t.throws(() => look('host'), { message: /host is a link/ })
  t.throws(() => look('host/usr'), { message: /host\/usr is a link/ })
})
