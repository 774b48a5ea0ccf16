import test from 'ava'
import { swarmVersion } from './installation.ts'
import { isOlderVersion, isOutdatedVersion } from './release.ts'

test('versions are compared by their numbers', (t) => {
  t.true(isOlderVersion('0.9.0', '0.10.0'))
  t.true(isOlderVersion('0.8.0-dev (8a892270f)', '0.9.0'))
  t.false(isOlderVersion('0.9.0-dev', '0.9.0'))
  t.false(isOlderVersion('1.0.0', '0.9.0'))
  t.false(isOlderVersion('', '0.9.0'))
})

test('this version works with itself, and not with 0.8.0', (t) => {
  t.false(isOutdatedVersion(swarmVersion()))
  t.true(isOutdatedVersion('0.8.0-dev'))
})
