import { join } from 'node:path'
import test from 'ava'
import { readConfigFile } from '../../core/config/file.ts'
import { scratch } from '../../files/data/_sets.ts'
import { restoreSettings } from './settings.ts'

test("the hours that an earlier release's node got from a flag keep their meaning", async (t) => {
  const dir = await scratch(t)
  restoreSettings(dir, { settings: { hours: 'sat-sun, mon-fri 18-8' } })
  t.is(readConfigFile(join(dir, 'config.json'))['hours'], 'sat-sun 0-24, mon-fri 18-8')
})
