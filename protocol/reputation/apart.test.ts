import { readdirSync, readFileSync } from 'node:fs'
import test from 'ava'

test('nothing that ranks providers reads the ledger: reputation orders the queue and raises no score', (t) => {
  const market = new URL('../market/', import.meta.url)
  const files = readdirSync(market).filter((name) => name.endsWith('.ts'))
  t.true(files.includes('ranker.ts'))
  const readers = files.filter((name) => /from '.*reputation\//.test(readFileSync(new URL(name, market), 'utf8')))
  t.deepEqual(readers, [])
})
