import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import test from 'ava'
import { scratch } from '../../files/data/_sets.ts'
import { wakeDeputies } from './deputies.ts'

test('an idle deputy is started once, and a damaged record is skipped', async (t) => {
  const dataDir = await scratch(t)
  const fileOf = (user: string): string => join(dataDir, 'deputies', user, 'record.json')
  for (const [user, text] of Object.entries({ anna: '{', ben: '{"usedBytes":7,"isActive":false}' })) {
    mkdirSync(join(dataDir, 'deputies', user), { recursive: true })
    writeFileSync(fileOf(user), text)
  }
  await wakeDeputies({ dataDir })
  t.is(readFileSync(fileOf('anna'), 'utf8'), '{')
  t.deepEqual(JSON.parse(readFileSync(fileOf('ben'), 'utf8')), { usedBytes: 7, isActive: true })
})
