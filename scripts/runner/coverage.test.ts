import { existsSync, globSync } from 'node:fs'
import { join } from 'node:path'
import test from 'ava'
import { isWithin } from '../../node/machine/privileged/host/within.ts'
import { ROOT } from '../root.ts'
import { findTests, suiteOf } from './suite.ts'
import { COVERAGE, coveringTests } from './coverage.ts'

const files = findTests()
const system = files.filter((file) => suiteOf(file) === 'system')

test('the table names only code and tests that exist', (t) => {
  t.deepEqual(
    Object.keys(COVERAGE).filter((path) => !existsSync(join(ROOT, path))),
    []
  )
  t.deepEqual(
    Object.values(COVERAGE)
      .flat()
      .filter((path) => !system.some((file) => isWithin(file, path))),
    []
  )
})

test('every directory of the product has a row in the table, or lies in one that has', (t) => {
  const directories = globSync('{node/*,protocol}/*/', { cwd: ROOT }).filter((path) => !path.endsWith('__pycache__'))
  t.true(directories.includes('node/files/blob'))
  t.deepEqual(
    directories.filter((path) => !Object.keys(COVERAGE).some((covered) => isWithin(path, covered))),
    []
  )
})

const local = (name: string): string => `testnet/local/${name}.system.test.ts`
const SOURCES = new Map([
  [local('mdns'), "import './_stage.ts'\npage('docs/guides/nat.md')"],
  ['testnet/local/_stage.ts', "import '../../scripts/root.ts'\nimport '../../node/a.ts'"],
  [local('weather'), "import '../../node/a.ts'"]
])

test('a change names the tests of its feature and of its layer, and a changed test names itself', (t) => {
  const tests = coveringTests(['node/lease/volumes/gone.ts', local('mdns')], files, SOURCES)
  t.deepEqual(
    tests.filter((file) => file.startsWith('testnet/local/')),
    ['job', 'mdns', 'volumes'].map(local)
  )
})

for (const [change, path, tests] of [
  ['a helper names the tests beside it', 'testnet/soak/_helper.ts', ['testnet/soak/soak.system.test.ts']],
  ['a module of the product names the tests that import it themselves', 'node/a.ts', [local('weather')]],
  ['a page names the test that runs it', 'docs/guides/nat.md', [local('mdns')]],
  ['a page that no test runs names none', 'protocol/README.md', []],
  ['a unit test names none', 'node/lease/a.test.ts', []]
] as const)
  test(change, (t) => t.deepEqual(coveringTests([path], files, SOURCES), [...tests]))

test('a fixture names the tests that use it through other fixtures', (t) => {
  t.true(coveringTests(['scripts/root.ts'], files, SOURCES).includes(local('mdns')))
})
