/** Compares the settings with those of all releases so far. */
import test from 'ava'
import { holdsGolden } from '../_golden.ts'
import { CONFIG_KEYS, flagOf, keyFlagOf, variableOf } from './table.ts'

test('every setting keeps its name in config.json, its variable and its flag', (t) => {
  const promises = CONFIG_KEYS.flatMap((key) =>
    [keyFlagOf(key), flagOf(key)].map((flag) => `${key} ${variableOf(key)} ${flag}`)
  )
  holdsGolden(t, new URL('settings.golden.txt', import.meta.url), promises)
})
