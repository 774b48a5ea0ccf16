import test from 'ava'
import type { LogEvent } from '../../../core/events/events.ts'
import { earlierMembers } from './result.ts'

test('the members of an attempt count for the result if it started, since a restart restores their files', (t) => {
  const planned = (attempt: number, name: string) => ({
    event: 'job:planned',
    attempt,
    plan: [
      { name, role: 'member' },
      { name: 'unused', role: 'reserve' }
    ]
  })
  const started = (attempt: number) => ({ event: 'job:started', attempt })
  const events = [planned(1, 'declined'), planned(2, 'lost'), started(2), planned(3, 'last'), started(3)]
  const names = earlierMembers(events as unknown as LogEvent[]).map(({ name }) => name)
  t.deepEqual(names, ['lost'])
})
