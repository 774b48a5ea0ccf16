import { existsSync } from 'node:fs'
import { join } from 'node:path'
import test from 'ava'
import { isWithin } from '../../node/machine/privileged/host/within.ts'
import { ROOT } from '../root.ts'
import { coveringTests, SUBJECTS } from './coverage.ts'
import { tierOf } from './parts.ts'
import { findTests, suiteOf } from './suite.ts'

const files = findTests()
const system = files.filter((file) => suiteOf(file) === 'system')
const subjects = Object.values(SUBJECTS)

test('the subjects name only code and tests that exist', (t) => {
  t.deepEqual(
    subjects.flatMap(({ code }) => code).filter((path) => !existsSync(join(ROOT, path))),
    []
  )
  t.deepEqual(
    subjects.flatMap(({ tests }) => tests).filter((path) => !system.some((file) => isWithin(file, path))),
    []
  )
})

test('the tests that have a subject are those of the second tier', (t) => {
  t.deepEqual(
    system.filter((file) => subjects.some(({ tests }) => tests.some((path) => isWithin(file, path)))),
    system.filter((file) => tierOf(file) === 2)
  )
})

const local = (name: string): string => `testnet/local/${name}.system.test.ts`
const SOURCES = new Map([
  [local('mdns'), "import './_stage.ts'\npage('docs/guides/nat.md')"],
  ['testnet/local/_stage.ts', "import '../../scripts/root.ts'\nimport '../../node/a.ts'"],
  [local('weather'), "import '../../node/a.ts'"]
])

for (const [change, path, tests] of [
  ['a test names itself', local('mdns'), [local('mdns')]],
  ['a directory names the test that has its name', 'node/lease/volumes/cache/gone.ts', [local('volumes')]],
  ['a directory names no test of the second tier by its name', 'node/files/python/gone.ts', []],
  ['a pin names the tests of its subject', 'Dockerfile', ['testnet/rootless/image.system.test.ts']],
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
