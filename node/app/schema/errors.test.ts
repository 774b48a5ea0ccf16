import test from 'ava'
import { WorkloadError } from '../../workloads/base/errors.ts'
import { describeError } from './errors.ts'

test('a workload that differs from an earlier one of its name is a conflict, not a fault of the node', (t) => {
  for (const kind of ['study', 'map', 'steps', 'service'] as const)
    t.is(describeError(new WorkloadError(kind, 'DIFFERS', 'it differs')).status, 409, kind)
})
