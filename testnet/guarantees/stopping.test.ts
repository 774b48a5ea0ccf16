import { readdirSync } from 'node:fs'
import test from 'ava'
import { PAYMENTS, SANDBOXES } from './_columns.ts'
import { missingPairs } from './_pairs.ts'
import { IMPOSSIBLE_PAIRS, REASONS, ROWS } from './_stopping-rows.ts'
import { WITHOUT_JOBS, WORKLOADS } from './_workloads.ts'

test('every directory of node/workloads is in the list of workloads, or starts no jobs', (t) => {
  const entries = readdirSync(new URL('../../node/workloads', import.meta.url), { withFileTypes: true })
  const directories = entries.filter((entry) => entry.isDirectory()).map(({ name }) => name)
  const listed = Object.values(WORKLOADS).flatMap(({ directory }) => directory ?? [])
  t.deepEqual([...listed, ...Object.keys(WITHOUT_JOBS)].toSorted(), directories.toSorted(), 'see _workloads.ts')
})

test('the stopping table has a row for each possible pair of reason, workload, sandbox and payment', (t) => {
  const columns = { reason: REASONS, workload: Object.keys(WORKLOADS), sandbox: SANDBOXES, payment: PAYMENTS }
  t.deepEqual(missingPairs(columns, ROWS), Object.keys(IMPOSSIBLE_PAIRS), 'see _stopping-rows.ts')
})
