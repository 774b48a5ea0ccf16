import test from 'ava'
import { EndCause } from '../../../../../protocol/messages/messages.ts'
import type { PeerState } from '../../../../../protocol/peer.ts'
import { blob, finish, leaseEnd, result } from '../../../../../protocol/requester/_messages.ts'
import { Script, specOf } from '../../../../../protocol/requester/_script.ts'
import type { JobSubmission, JobView } from '../../../job.ts'
import { jobView } from '../../views.ts'
import { EarlierJobs, type EarlierJobsOptions } from '../earlier-jobs.ts'
import { droppedOutputs, lostOutputs } from './lost-outputs.ts'

function endOf(script: Script): JobView & { reasons: string } {
  for (let minute = 0; minute < 120 && script.job().state !== 'ended'; minute++) script.pass(60_000)
  const view = jobView({ requester: script.state } as PeerState, script.job(), undefined)
  const lost = lostOutputs(view, view.outcome, [])
  return { ...view, reasons: lost.map(({ peer, reason }) => `${peer}: ${reason}`).join('\n') }
}

test('the files of a silent provider may still arrive, until it returns without them', (t) => {
  const script = new Script().running(['p1'])
  t.like(endOf(script), {
    mayGetFiles: true,
    reasons: 'p1: its files have not arrived, and are lost unless it comes back'
  })
  script.receive('p1', { ...leaseEnd(script, 'p1', { cause: EndCause.restarted }), output: undefined })
  t.like(endOf(script), { mayGetFiles: undefined, reasons: 'p1: the files that the program wrote there are lost' })
})

test('a job that finds no provider for its restart has lost the files of its last attempt', (t) => {
  const end = endOf(new Script().running(['p1'], specOf({}, { nodes: 1, minNodes: 1 })))
  t.like(end, { phase: 'ended', mayGetFiles: undefined })
  t.regex(end.reasons, /^p1: the job ended before it could restart/)
})

test('a member that the job continued without is reported, unless other ranks have its model', (t) => {
  const report = (cause: EndCause, sync?: object) => {
    const view = { startedAt: 1, members: [{ peer: 'p2', lost: {} }], sync } as JobView
    const outcome = { cause, peer: '' } as NonNullable<JobView['outcome']>
    return { lost: lostOutputs(view, outcome, []).length, dropped: droppedOutputs(view, outcome, []).length }
  }
  t.deepEqual(report(EndCause.succeeded), { lost: 0, dropped: 1 })
  t.deepEqual(report(EndCause.stopped), { lost: 1, dropped: 0 })
  t.deepEqual(report(EndCause.succeeded, { mode: 'local' }), { lost: 0, dropped: 0 })
  t.deepEqual(report(EndCause.stopped, { mode: 'local' }), { lost: 0, dropped: 0 })
})

test('a result without the files of a member is no dataset, unless the job continued without it', async (t) => {
  const useResult = async (absent: object): Promise<JobSubmission> => {
    const members = [{ peer: 'p1' }, absent]
    const view = { job: 'j-1', phase: 'ended', startedAt: 1, outcome: { cause: EndCause.succeeded }, members }
    const earlier = new EarlierJobs({
      history: { newestFirst: () => [] },
      listJobs: async () => ({ jobs: [view] }),
      find: async () => ({ view, record: { unpacked: [{ peer: 'p1', folder: '/out/one', reason: '' }] } })
    } as unknown as EarlierJobsOptions)
    return await earlier.withResults({ data: [{ name: 'rows', path: 'job:j-1' }] } as JobSubmission)
  }
  await t.throwsAsync(useResult({ peer: 'p2' }), { message: /stopped before packing/ })
  t.like((await useResult({ peer: 'p2', lost: {} })).data, [{ path: '/out/one' }])
})

test('a job that is cancelled just after its lead has left expects no more files', (t) => {
  const script = new Script().running(['p1'], specOf({}, { nodes: 1, minNodes: 1 }))
  script.receive('p1', finish(script, EndCause.providerLost, 'p1'))
  script.receive('p1', leaseEnd(script, 'p1', { cause: EndCause.withdrawn, output: blob }))
  script.receive('p1', result(script, EndCause.providerLost))
  t.like(script.job(), { state: 'waiting', attempt: 1 })
  script.input({ type: 'command', command: { type: 'stopJob', job: script.job().job } })
  const end = endOf(script)
  t.is(end.mayGetFiles, undefined)
  t.regex(end.reasons, /^p1: the job ended before it could restart/)
})
