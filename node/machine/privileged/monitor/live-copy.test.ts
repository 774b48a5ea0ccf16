import { mkdtempSync, readdirSync, readSync, renameSync, rmSync, writeFileSync, writeSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test from 'ava'
import { until } from '../host/wait.ts'
import { liveCopy } from './live-copy.ts'

test('the copy follows a renewal, is read-only, and has no name', async (t) => {
  const folder = mkdtempSync(join(tmpdir(), 'swarm-copy-'))
  t.teardown(() => rmSync(folder, { recursive: true }))
  const path = join(folder, 'key.pem')
  writeFileSync(path, 'the first key')
  const { fd, close } = liveCopy(path, folder, 5)
  t.teardown(close)
  const bytes = Buffer.alloc(100)
  const read = (): string => bytes.toString('utf8', 0, readSync(fd, bytes, { position: 0 }))
  t.is(read(), 'the first key')
  writeFileSync(`${path}.new`, 'renewed')
  renameSync(`${path}.new`, path)
  t.true(await until(() => read() === 'renewed', 60_000))
  t.throws(() => writeSync(fd, 'x'), { code: 'EBADF' })
  t.deepEqual(readdirSync(folder), ['key.pem'])
})
