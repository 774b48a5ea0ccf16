import test from 'ava'
import { resolveName } from '../people/names.ts'
import { findHostedJob, type HostedJob } from './named-job.ts'

const JOBS: HostedJob[] = [
  { job: 'j-aa11', requester: 'P1', state: 'running', user: 'P1' },
  { job: 'j-aa22', requester: 'her deputy', state: 'queued', user: 'P2' },
  { job: 'j-aa22', requester: 'her deputy', state: 'queued', user: 'P2' },
  { job: 'j-bb33', requester: 'P3', state: 'queued', user: 'P3' },
  { job: 'j-cc44', requester: 'P4', state: 'queued', user: 'P4', ownName: 'mine' }
]
const KNOWN = [
  { peer: 'P1', friend: 'ben' },
  { peer: 'P2', member: 'member:eve' },
  { peer: 'P3', name: 'dan' },
  { peer: 'P3', name: 'ben' }
]

const CASES: Array<[text: string, expected: string | RegExp]> = [
  ['j-aa22', 'j-aa22'],
  ['j-b', 'j-bb33'],
  ['Ben', 'j-aa11'],
  ['eve', 'j-aa22'],
  ['member:eve', 'j-aa22'],
  ['mine', 'j-cc44'],
  ['P3', 'j-bb33'],
  ['j-aa', /several jobs.*provider end j-aa11.*provider end j-aa22$/],
  ['dan', /not verified.*queued job of P3, run: swarm provider end j-bb33$/],
  ['nobody', /`swarm queue` lists/]
]

for (const [text, expected] of CASES)
  test(`${text} gives ${expected}`, (t) => {
    const find = (): HostedJob => findHostedJob(text, JOBS, resolveName(text, KNOWN))
    if (typeof expected === 'string') t.is(find().job, expected)
    else t.throws(find, { message: expected })
  })
