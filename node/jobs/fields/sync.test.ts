import test from 'ava'
import { withSync } from './sync.ts'

test('--sync gives the needs that the identities of stored steps contain', (t) => {
  const needs = { sync: 'local', nodes: 2, minNodes: 0, perNode: false, ray: '' } as const
  const once = withSync(needs)
  t.like(once, { perNode: true, ray: 'none', features: ['sync'] })
  t.deepEqual(withSync(once), once)
})
