import test from 'ava'
import { type Audience, isAllowed, type Subject } from './consent.ts'

function subject(names: string[], more: Partial<Audience> = {}): Subject {
  return { project: '/p', kind: 'path', name: 'data', audience: { host: '', network: 'lab', names, ...more } }
}

test('a yes holds for the same or a narrower audience, and for nothing else', (t) => {
  const answers = [{ ...subject(['anna', 'ben']), isAllowed: true }]
  for (const names of [[], ['anna'], ['ben', 'anna']]) t.true(isAllowed(answers, subject(names)))
  const others: Subject[] = [
    subject(['anna', 'carl']),
    subject(['anyone']),
    subject(['anna'], { network: 'open' }),
    subject(['anna'], { host: 'login' }),
    { ...subject([]), project: '/p/q' },
    { ...subject([]), name: 'more' },
    { ...subject([]), kind: 'variable' }
  ]
  for (const other of others) t.is(isAllowed(answers, other), undefined, JSON.stringify(other))
})

test('a no also holds for a wider audience, and leaves a narrower one open', (t) => {
  const answers = [{ ...subject(['anna']), isAllowed: false }]
  t.false(isAllowed(answers, subject(['anyone'])))
  t.is(isAllowed(answers, subject([])), undefined)
})
