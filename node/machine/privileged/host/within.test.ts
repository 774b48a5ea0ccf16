import test from 'ava'
import { isWithin } from './within.ts'

for (const [path, directory, expected] of [
  ['/a/b', '/a', true],
  ['/a', '/a', true],
  ['/a', '/a/', true],
  ['/a', '/', true],
  ['/a/..b', '/a', true],
  ['a/b', 'a', true],
  ['/a', '/a/b', false],
  ['/ab', '/a', false],
  ['/a/../b', '/a', false],
  ['a/b', '/a', false]
] as const)
  test(`${path} is ${expected ? '' : 'not '}within ${directory}`, (t) => void t.is(isWithin(path, directory), expected))
