import test from 'ava'
import { checkHistory } from './checker.ts'

function violationsAt(endedAt: number) {
  const line = (t: number, event: string, more = {}) => ({
    t,
    mono: t,
    node: 'r',
    event,
    job: 'j',
    attempt: 1,
    ...more
  })
  const log = [
    line(0, 'job:committed', { members: [] }),
    line(10_000, 'job:term-extended', { termMs: 120_000 }),
    line(endedAt, 'job:ended', { cause: 'term-over' })
  ]
  return checkHistory(log).filter(({ invariant }) => invariant === 'I23').length
}

test('I23: a raised term is not over before its time', (t) => {
  t.is(violationsAt(60_000), 1)
  t.is(violationsAt(120_000), 0)
})
