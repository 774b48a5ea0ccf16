import test from 'ava'
import { findHostedJob, type HostedJob } from './named-job.ts'

const JOBS: HostedJob[] = [
  { job: 'j-aa11', requester: 'P1', state: 'running', user: 'ben' },
  { job: 'j-aa22', requester: 'P2', state: 'queued', user: 'member:eve' },
  { job: 'j-aa22', requester: 'P2', state: 'queued', user: 'member:eve' },
  { job: 'j-bb33', requester: 'P3', state: 'queued', user: '"dan" (unverified, …P3)' },
  { job: 'j-cc44', requester: 'P4', state: 'queued', user: 'P4', ownName: 'mine' }
]

const CASES: Array<[text: string, claimants: string[], expected: string | RegExp]> = [
  ['j-aa22', [], 'j-aa22'],
  ['j-b', [], 'j-bb33'],
  ['Ben', [], 'j-aa11'],
  ['eve', ['P2'], 'j-aa22'],
  ['member:eve', [], 'j-aa22'],
  ['mine', [], 'j-cc44'],
  ['P3', [], 'j-bb33'],
  ['j-aa', [], /several jobs.*provider end j-aa11.*provider end j-aa22$/],
  ['dan', ['P3'], /not verified.*queued job of P3, run: swarm provider end j-bb33$/],
  ['ben', ['P3'], /not verified.*provider end j-aa11.*provider end j-bb33$/],
  ['nobody', [], /`swarm queue` lists/]
]

for (const [text, claimants, expected] of CASES)
  test(`${text}, claimed by ${claimants.length}, gives ${expected}`, (t) => {
    if (typeof expected === 'string') t.is(findHostedJob(text, JOBS, claimants).job, expected)
    else t.throws(() => findHostedJob(text, JOBS, claimants), { message: expected })
  })
