/** Every setting that is a time or a size, under its name and under its key. */
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test from 'ava'
import { patchConfigFile, readConfigFile } from './file.ts'
import { resolveConfig } from './load.ts'
import { addUnit, bareTimeWarnings, listConfig } from './options.ts'
import { parseWithUnit, settingOf } from './setting.ts'
import { CONFIG_KEYS, type ConfigKey, nameOf, variableOf } from './table.ts'

/** By the end of a key: text that all such settings accept, and the number that is stored for it. */
const SAMPLES = [
  [/Mib$/, '1GB', 954],
  [/Mib$/, '0.5gib', 512],
  [/Gib$/, '100GB', 94],
  [/Gib$/, '1TiB', 1024],
  [/Days$/, '48h', 2],
  [/(?<!Mib|Gib|Days)$/, '1.5h', 5_400_000]
] as const

const QUANTITIES = CONFIG_KEYS.filter((key) => settingOf(key).kind.withUnit !== undefined)

test('names are unique and have no unit, and every key with a unit takes others', (t) => {
  t.is(new Set(CONFIG_KEYS.map(nameOf)).size, CONFIG_KEYS.length)
  for (const key of CONFIG_KEYS) {
    t.notRegex(nameOf(key), /-(ms|seconds|minutes|days|bytes|[kmg]i?b)$/)
    t.true(QUANTITIES.includes(key) || !/(Ms|Days|Mib|Gib)$/.test(key), key)
  }
})

for (const key of QUANTITIES) {
  test(`${nameOf(key)} needs a unit, while ${key} is still a number`, (t) => {
    const folder = mkdtempSync(join(tmpdir(), 'swarm-config-'))
    t.teardown(() => rmSync(folder, { recursive: true }))
    const file = join(folder, 'config.json')
    for (const [, text, stored] of SAMPLES.filter(([end]) => end.test(key))) {
      patchConfigFile(file, { [key]: parseWithUnit(key, text, 'typed') })
      t.deepEqual(readConfigFile(file), { [key]: stored })
      t.throws(() => parseWithUnit(key, String(stored), 'typed'), {
        message: /^typed: '\d+' has no unit; use .* like /
      })
      for (const value of [text, String(stored)])
        t.is(resolveConfig({ env: { [variableOf(key)]: value } }).config[key], stored)
      const row = listConfig(resolveConfig({ file: { [key]: stored } })).find((each) => each.key === key)
      t.is(parseWithUnit(key, addUnit(key, row?.value ?? ''), 'shown'), stored)
    }
  })
}

test('a bare number that is read as milliseconds gets a warning, unless the name says so', (t) => {
  t.deepEqual(bareTimeWarnings({ maxGrace: '30', overtime: '10m', for: '0', maxTermMs: '600', cpus: '4' }), [
    'max-grace 30 means 30 milliseconds; for seconds, write 30s'
  ])
})

test('0 needs no unit', (t) => {
  t.is(parseWithUnit('volumeMib', '0', 'typed'), 0)
})

test('a value of another kind, out of range or far from the stored unit is refused', (t) => {
  const refused: Array<[ConfigKey, string]> = [
    ['monthlyTrafficGib', '100MB'],
    ['leaveFreeGib', '1.5GiB'],
    ['historyDays', '36h'],
    ['maxTermMs', '8GB'],
    ['maxTermMs', '10s'],
    ['maxTermMs', '1h30'],
    ['memoryMib', '8m'],
    ['memoryMib', '999TB'],
    ['volumeMib', '-1GB'],
    ['volumeMib', '']
  ]
  for (const [key, text] of refused)
    t.throws(() => parseWithUnit(key, text, 'typed'), { code: 'ERR_CONFIG', message: /is not accepted/ }, text)
})
