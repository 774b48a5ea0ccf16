import test from 'ava'
import { formatEndCauses } from './ends.ts'

test('reports say why jobs ended, over all runs, with the most frequent cause first', (t) => {
  const runs: Array<{ ends: Record<string, number> }> = [
    { ends: { 'provider-lost': 3, succeeded: 4 } },
    { ends: { succeeded: 996 } },
    { ends: {} }
  ]
  t.is(formatEndCauses(runs), '1,003 jobs ended: 1,000 succeeded, 3 lost a provider')
  t.is(formatEndCauses([{ ends: { 'no-provider': 1 } }]), '1 job ended: 1 found no provider')
  t.is(formatEndCauses([{ ends: {} }]), '')
})
