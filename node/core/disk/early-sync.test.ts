import { join } from 'node:path'
import test from 'ava'
import { EarlySync } from './early-sync.ts'

test('a sync begins only for a large file, and its error reaches the writer', async (t) => {
  const write = async (megabytes: number): Promise<void> => {
    await using sync = new EarlySync(join(import.meta.dirname, 'no such file'))
    for (let count = 0; count < megabytes; count++) sync.wrote(1e6)
  }
  await t.notThrowsAsync(write(10))
  await t.throwsAsync(write(100), { code: 'ENOENT' })
})
