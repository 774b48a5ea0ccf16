import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import test from 'ava'
import { patchConfigFile, readConfigFile } from '../../core/config/file.ts'
import { scratch } from '../../files/data/_sets.ts'
import { startOld, unpackOld } from '../_released.ts'
import { convertSchedules, keepWholeDays } from './schedules.ts'

const TWO_WAYS = 'sat,sun, mon-fri 18-8'
const EARLIER_MEANING = 'sat 0-24, sun 0-24, mon-fri 18-8'
const TODAYS_MEANING = 'sat 18-8, sun 18-8, mon-fri 18-8'

function write(file: string, content: object): void {
  mkdirSync(dirname(file), { recursive: true })
  writeFileSync(file, JSON.stringify(content))
}

test('only a schedule that reads in two ways is rewritten', (t) => {
  t.is(keepWholeDays('Mon,wed,fri8-12,sun'), 'Mon 0-24, wed 0-24, fri8-12, sun 0-24')
  for (const same of ['', 'auto', 'always', 'mon-fri 18-8,sat-sun', 'sat, 22-8', 'moon,tue 8-9', EARLIER_MEANING])
    t.is(keepWholeDays(same), same)
})

test('the saved hours of 0.8.0 keep their meaning, from the first start on', async (t) => {
  const dataDir = join(await unpackOld(t, '0.8.0'), 'hal')
  const file = join(dataDir, 'config.json')
  write(file, { ...readConfigFile(file), hours: TWO_WAYS })
  const { node, config } = await startOld(t, '0.8.0', dataDir)
  t.is(node.provider.view().hours, EARLIER_MEANING)
  t.is(config.hours, EARLIER_MEANING)
  t.is(readConfigFile(file)['hours'], EARLIER_MEANING)
})

test("settings that were written for a new node have today's meaning", async (t) => {
  const dataDir = await scratch(t)
  write(join(dataDir, 'config.json'), { hours: TWO_WAYS })
  const { node } = await startOld(t, '0.1.0', dataDir)
  t.is(node.provider.view().hours, TODAYS_MEANING)
})

test("hours that are saved between the update and the start have today's meaning", async (t) => {
  const dataDir = await scratch(t)
  const file = join(dataDir, 'config.json')
  patchConfigFile(file, { hours: TWO_WAYS })
  await convertSchedules({ dataDir, isFirstStart: false, settings: { hours: '' } })
  t.is(readConfigFile(file)['hours'], TODAYS_MEANING)
})

test('a flag or a variable still overrides the saved hours', async (t) => {
  const dataDir = await scratch(t)
  write(join(dataDir, 'config.json'), { hours: TWO_WAYS })
  const settings = { hours: '22-8' }
  await convertSchedules({ dataDir, isFirstStart: false, settings })
  t.is(settings.hours, '22-8')
})

test('a service keeps its warm hours, also after a rollback or an interrupted save', async (t) => {
  const dataDir = await scratch(t)
  const files = ['.', '.next', 'earlier'].map((dir) => join(dataDir, 'services/chat', dir, 'service.json'))
  for (const file of files) write(file, { name: 'chat', warm: TWO_WAYS })
  for (const run of ['first', 'repeated']) {
    await convertSchedules({ dataDir, isFirstStart: false, settings: { hours: '' } })
    for (const file of files)
      t.deepEqual(JSON.parse(readFileSync(file, 'utf8')), { name: 'chat', warm: EARLIER_MEANING }, run)
  }
})
