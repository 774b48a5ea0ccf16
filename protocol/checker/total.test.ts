import test from 'ava'
import { checkHistory, type LogLine } from './checker.ts'

function violations(gpus: number[], leased: number[], driver = 'p0'): string[] {
  const attempt = { t: 0, mono: 0, job: 'j', attempt: 1 }
  const members = gpus.map((_, rank) => ({ peer: `p${rank}` }))
  const lines: LogLine[] = [
    { ...attempt, node: 'r', event: 'job:submitted', totalGpus: 6 },
    { ...attempt, node: 'r', event: 'job:committed', gpus, members, driver },
    ...leased.map((length, rank) => {
      const units = Array.from({ length }, (_, index) => `GPU-${index}`)
      return { ...attempt, node: `p${rank}`, event: 'lease:granted', epoch: 1, units }
    })
  ]
  return checkHistory(lines).flatMap(({ invariant, message }) => (invariant === 'I22' ? message : []))
}

test('I22: the counts add up to the total, the largest member leads, and each leases its count', (t) => {
  t.deepEqual(violations([4, 1, 1], [4, 1, 1]), [])
  t.deepEqual(violations([4, 1], [4, 1]), ['j/1 has 4 + 1 of 6 GPUs'])
  t.deepEqual(violations([4, 2], [4, 2], 'p1'), ['the largest member of j/1 does not lead'])
  t.deepEqual(violations([4, 2], [4, 1]), ['p1 has leased 1 GPUs to j/1, not 2'])
})
