import { randomBytes } from 'node:crypto'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import test from 'ava'
import { scratch } from '../files/data/_sets.ts'
import { diskUsage } from './disk-usage.ts'

test('a measurement gives the size, or fails at its deadline', async (t) => {
  const folder = await scratch(t)
  writeFileSync(join(folder, 'result'), randomBytes(2 ** 20), { flush: true })
  t.is(Math.round((await diskUsage(folder)) / 2 ** 20), 1)
  await t.throwsAsync(diskUsage(folder, AbortSignal.abort()), { message: /du did not finish in time/ })
})
