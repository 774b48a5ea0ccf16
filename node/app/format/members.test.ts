import test from 'ava'
import { outcomeOf } from '../../../protocol/messages/make.ts'
import { type Commit, EndCause, ReasonCode } from '../../../protocol/messages/messages.ts'
import type { PeerState } from '../../../protocol/peer.ts'
import { JOB, Script } from '../../../protocol/requester/_script.ts'
import type { FormerStay, Gang, GangMember } from '../../../protocol/requester/job.ts'
import { type JobLive, liveOf } from '../../../protocol/requester/state.ts'
import type { JobView } from '../../jobs/job.ts'
import { droppedOutputs, lostOutputs } from '../../jobs/running/requester/results/lost-outputs.ts'
import { jobView } from '../../jobs/running/views.ts'
import { labelLine } from '../job-text/labels.ts'
import { memberStateText, outageText } from './members.ts'

const returned = { at: 1, cause: EndCause.released, detail: '', reasonCode: ReasonCode.idle }
const lost = { at: 1, cause: EndCause.providerLost, detail: '' }
const notStarted = { ...lost, cause: EndCause.notStarted }
const newcomer: GangMember = {
  peer: 'ben',
  name: 'ben',
  index: 9,
  epoch: 2,
  units: ['cpu:0'],
  priceMicroPerGpuHour: 1000,
  replaces: 1
}
const worker: GangMember = { ...newcomer, hasJoined: true }
const stay = (loss: FormerStay['loss']): FormerStay => ({
  member: { ...worker, index: 5, epoch: 1 },
  loss,
  unitMs: 3_600_000
})

/** A running job with its lead and one added worker. */
function viewWith(added: GangMember, changes: Partial<Gang> = {}, live: Partial<JobLive> = {}): JobView {
  const script = new Script().running(['p1'])
  const first = script.job().gangs[1] as Gang
  const commit = { maxNodes: 4, members: [] } as unknown as Commit
  const gang = { ...first, commit, members: [...first.members, added], ...changes }
  const requester = { ...script.state, live: { [JOB]: { ...liveOf(script.state, JOB), ...live } } }
  return jobView({ requester } as unknown as PeerState, { ...script.job(), gangs: { 1: gang } }, undefined)
}

test("an added worker's files are missing only if it has worked and was not returned", (t) => {
  const rows: Array<[view: JobView, state: string, missing: number, dropped: number]> = [
    [viewWith(worker), 'added', 1, 0],
    [viewWith(newcomer), 'joining', 0, 0],
    [viewWith(newcomer, { lost: { ben: notStarted } }), 'did not join', 0, 0],
    [viewWith(worker, { lost: { ben: lost } }), 'lost', 0, 1],
    [viewWith(newcomer, { lost: { ben: lost } }), 'lost', 0, 1],
    [viewWith(worker, { lost: { ben: returned } }), 'returned', 0, 0],
    [viewWith(newcomer, { former: [stay(returned)] }), 'joining', 0, 0],
    [viewWith(worker, { lost: { ben: returned }, former: [stay(lost)] }), 'returned', 0, 1]
  ]
  const outcome = outcomeOf(EndCause.succeeded, '')
  const received = [{ peer: 'p1', name: '', folder: '', sizeBytes: 0, missing: false, reason: '' }]
  for (const [view, ...expected] of rows)
    t.deepEqual(
      [
        view.members.map(memberStateText).join(''),
        lostOutputs(view, outcome, received).length,
        droppedOutputs(view, outcome, received).length
      ],
      expected
    )
})

test('earlier stays keep their cost and their log lines', (t) => {
  const view = viewWith(worker, { former: [stay(returned), stay(lost)] })
  t.is(view.cost?.[0]?.spentMicro, (viewWith(worker).cost?.[0]?.spentMicro ?? 0) + 2000)
  t.is(labelLine('(task pid=1, ip=100.64.0.5) hello', view.members).provider, 'ben')
})

test('an outage names who is unreachable', (t) => {
  const sinceAt = Date.now() - 120_000
  t.is(outageText(viewWith(worker)), '')
  t.regex(outageText(viewWith(worker, {}, { unreachableMembers: { ben: sinceAt } })), /^ben unreachable for \d min/)
  t.regex(outageText(viewWith(worker, {}, { unreachableSinceAt: sinceAt })), /p1 unreachable for \d min/)
})
