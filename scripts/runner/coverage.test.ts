import { existsSync, globSync } from 'node:fs'
import { join } from 'node:path'
import test from 'ava'
import { ROOT } from '../root.ts'
import { findTests, isIn, suiteOf } from './suite.ts'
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
      .filter((path) => !system.some((file) => isIn(file, path))),
    []
  )
})

test('every directory of the product has a row in the table, or lies in one that has', (t) => {
  const directories = globSync('{node/*,protocol}/*/', { cwd: ROOT }).filter((path) => !path.endsWith('__pycache__'))
  t.true(directories.includes('node/files/blob'))
  t.deepEqual(
    directories.filter((path) => !Object.keys(COVERAGE).some((covered) => isIn(path, covered))),
    []
  )
})

test('a changed test comes first, then the tests of the feature, then those of its layer', (t) => {
  const [mdns, volumes, job] = ['mdns', 'volumes', 'job'].map((name) => `testnet/local/${name}.system.test.ts`)
  const tests = coveringTests(['node/lease/volumes/gone.ts', 'testnet/local/mdns.system.test.ts'], files)
  t.deepEqual(tests.slice(0, 3), [mdns, volumes, job])
})

test('a changed helper brings the tests beside it', (t) => {
  t.deepEqual(coveringTests(['testnet/soak/_helper.ts'], files), ['testnet/soak/soak.system.test.ts'])
})

test('pages, unit tests and deleted tests bring no system test', (t) => {
  const changed = [
    'docs/guides/volumes.md',
    'protocol/README.md',
    'node/lease/a.test.ts',
    'node/lease/gone.system.test.ts'
  ]
  t.deepEqual(coveringTests(changed, files), [])
})
