import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import test from 'ava'
import { watchFile } from './watch-file.ts'

test('a file that cannot be watched yet is polled, so its later content is noticed', async (t) => {
  const top = mkdtempSync(join(tmpdir(), 'swarm-watch-'))
  t.teardown(() => rmSync(top, { recursive: true }))
  const file = join(top, 'later', 'log')
  const seen = Promise.withResolvers<string>()
  t.teardown(watchFile(file, () => seen.resolve(existsSync(file) ? readFileSync(file, 'utf8') : 'no file')))
  mkdirSync(dirname(file))
  writeFileSync(file, 'first line')
  t.is(await seen.promise, 'first line')
})
