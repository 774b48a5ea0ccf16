/** Compares the settings with those of all releases so far. */
import test from 'ava'
import { holdsGolden } from '../_golden.ts'
import { CONFIG_KEYS, flagOf, variableOf } from './table.ts'

test('every setting keeps its name in config.json, its variable and its flag', (t) => {
  const promises = CONFIG_KEYS.map((key) => `${key} ${variableOf(key)} ${flagOf(key)}`)
  holdsGolden(t, new URL('settings.golden.txt', import.meta.url), promises)
})
