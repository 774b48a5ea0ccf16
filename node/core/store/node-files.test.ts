import { globSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import test from 'ava'
import { isOfNode } from './node-files.ts'

const NODE = join(import.meta.dirname, '..', '..')

test('every name that the sources use in a data folder is known, so that removing the data leaves nothing', (t) => {
  const sources = globSync('**/*.ts', { cwd: NODE }).filter((file) => !/\.test\.ts$|(?:^|\/)_/.test(file))
  const uses = /join\([^\n]*?(?:dataDir|DataDir\(\)), '([^']+)'/g
  const names = sources.flatMap((file) =>
    [...readFileSync(join(NODE, file), 'utf8').matchAll(uses)].map(([, name = '']) => name)
  )
  t.true(names.includes('usage.json'))
  const made = ['peers-lab', 'open-3.network', 'open-exclusions.json', `people.json.${crypto.randomUUID()}.new`]
  t.deepEqual(
    [...names, ...made].filter((name) => !isOfNode(name)),
    [],
    'add these to node-files.ts'
  )
  t.false(isOfNode('thesis.txt'))
})
