import test from 'ava'
import type { JobView } from '../../jobs/job.ts'
import type { ProgramJob } from './program-job.ts'
import { waitingText } from './waiting-text.ts'

test('a job that waits for an update says that, also if another provider is busy', (t) => {
  const why = 'held up by an outdated Swarm'
  const job = {
    phase: 'waiting',
    waiting: { busy: 2, calls: 0, outdated: ['0.8.0 on gpu'], why },
    funnel: { refusals: [{ code: 'busy', count: 1, example: '' }] }
  } as JobView
  t.is(
    waitingText({ needs: { nodes: 1 } } as ProgramJob, job, () => []),
    why
  )
})

test('a job whose providers are offline does not call them busy', (t) => {
  const job = { phase: 'waiting', funnel: { asked: 1, answered: 0, refusals: [] } } as unknown as JobView
  t.regex(
    waitingText({ needs: { nodes: 1 } } as ProgramJob, job, () => []),
    /^no provider that it may use has answered/
  )
})
