import test from 'ava'
import type { JobView } from '../../../jobs/job.ts'
import type { ProgramJob } from '../program-job.ts'
import { ReplicaProgress } from './replica-progress.ts'

const plan = { port: 8000, job: { data: [{ name: 'model', path: 'hf:a/b' }] } as unknown as ProgramJob }
const job = (more: Partial<JobView>) => ({ submittedAt: 100, ...more }) as JobView

test('a replica says what it does until it answers, and since when', (t) => {
  const progress = new ReplicaProgress(plan)
  t.true(progress.note('placing', job({ phase: 'offered' })))
  t.deepEqual(progress.view, { doing: 'looking for a provider', sinceAt: 100 })
  t.true(progress.note('waiting', job({ phase: 'waiting' })))
  t.deepEqual(progress.view, { doing: 'waiting for a free provider', sinceAt: 100 }, 'it is the same search')
  const preparing = 'unpacked 3 packages'
  t.true(progress.note('placing', job({ phase: 'forming', preparing })))
  t.false(progress.note('placing', job({ phase: 'forming', preparing })))
  const { doing, sinceAt = 0 } = progress.view
  t.is(doing, 'building the environment: unpacked 3 packages')
  t.true(sinceAt > 100)
  progress.note('placing', job({ phase: 'forming', preparing: 'fetching model: 26 % of 8.0 GB' }))
  t.deepEqual(progress.view, { doing: 'fetching model: 26 % of 8.0 GB', sinceAt })
  progress.note('loading', job({ phase: 'running', startedAt: 300 }))
  t.deepEqual(progress.view, { doing: 'loading the model', sinceAt: 300 })
  progress.note('ready', job({ phase: 'running', startedAt: 300 }))
  t.deepEqual(progress.view, {})
})

test('a replica without a free provider says which jobs of its user have them', (t) => {
  const funnel = { refusals: [{ code: 'busy', count: 2, example: '' }] } as JobView['funnel']
  const doing = (...jobs: Array<Partial<JobView>>): string | undefined => {
    const progress = new ReplicaProgress(plan)
    progress.note('waiting', job({ phase: 'waiting', funnel }), () => jobs.map(job))
    return progress.view.doing
  }
  t.is(doing(), 'waiting for a free provider: 2 that would fit are busy')
  const members = [{ name: 'calm-otter' }] as JobView['members']
  const others = [
    { phase: 'running' as const, name: 'chat', members },
    { phase: 'waiting' as const, name: 'next', members: [] }
  ]
  t.is(doing(...others), 'waiting for a free provider: 2 that would fit are busy; your chat runs on calm-otter')
})
