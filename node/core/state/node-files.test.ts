import { globSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import test from 'ava'
import { isNodeFileName, MARKER_FILE } from './node-files.ts'

const NODE = join(import.meta.dirname, '..', '..')

test('every name that the sources use in a data folder is known, so that a first start checks it and uninstalling removes it', (t) => {
  const sources = globSync('**/*.ts', { cwd: NODE }).filter((file) => !/\.test\.ts$|(?:^|\/)_/.test(file))
  const uses = /join\([^\n]*?(?:dataDir|DataDir\(\)), '([^']+)'/g
  const names = sources.flatMap((file) =>
    [...readFileSync(join(NODE, file), 'utf8').matchAll(uses)].map(([, name = '']) => name)
  )
  t.true(names.includes('usage.json'))
  const made = [
    MARKER_FILE,
    'node.log.1',
    'peers-lab',
    'open-3.network',
    'open-exclusions.json',
    `people.json.${crypto.randomUUID()}.new`
  ]
  t.deepEqual(
    [...names, ...made].filter((name) => !isNodeFileName(name)),
    [],
    'add these to node-files.ts'
  )
  t.false(isNodeFileName('thesis.txt'))
})
