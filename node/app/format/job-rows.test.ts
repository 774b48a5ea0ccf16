import test from 'ava'
import { RefusalCode } from '../../../protocol/messages/messages.ts'
import type { PeerState } from '../../../protocol/peer.ts'
import { refusal } from '../../../protocol/requester/_messages.ts'
import { Script, specOf, submitOf } from '../../../protocol/requester/_script.ts'
import { ownerRefusalText, queuedText } from './job-rows.ts'
import type { JobView } from '../../jobs/job.ts'
import { jobView } from '../../jobs/running/views.ts'

const REFUSALS: Array<[field: string, refused: string]> = [
  ['job', 'this job'],
  ['requester', 'your jobs']
]

for (const [field, refused] of REFUSALS)
  test(`a queued job says within seconds that the owner refused its ${field}`, (t) => {
    const script = new Script().input(submitOf(specOf({ waitMs: 600_000 })))
    const view = (): JobView => jobView({ requester: script.state } as PeerState, script.job(), undefined)
    const refuse = (): Script =>
      script.receive('p0', refusal(RefusalCode.notAllowed, { field, attempt: script.job().attempt }))
    const busy = { final: false, retryAfterMs: 60_000, line: 1, queue: { jobs: 1, place: 1 } }
    script.candidates(['p0'])
    script.receive('p0', refusal(RefusalCode.busy, busy)).pass(5_000)
    t.is(queuedText(view()), 'waiting, 1 of 1 in queue')

    refuse()
    t.is(view().phase, 'offered')
    script.candidates(['p0'])
    refuse()
    for (let step = 0; step < 30 && view().phase === 'offered'; step++) script.pass(100)
    t.is(queuedText(view()), 'waiting, refused by owner')
    t.is(ownerRefusalText(view()), `another provider, because the owner of a machine refused ${refused}`)
  })

const CHOICES: Array<[allowed: string[], phase: JobView['phase']]> = [
  [['p0'], 'ended'],
  [['p0', 'offline'], 'waiting']
]

for (const [peers, phase] of CHOICES)
  test(`a queued job with --only ${peers.join()} that p0's owner refuses is ${phase}`, (t) => {
    const only = [{ label: '--only ben', names: [], peers }]
    const script = new Script().input(submitOf(specOf({ waitMs: 600_000, only })))
    const view = (): JobView => jobView({ requester: script.state } as PeerState, script.job(), undefined)
    const answer = (code: RefusalCode, fields: object): void => {
      script.receive('p0', refusal(code, { ...fields, attempt: script.job().attempt }))
      for (let step = 0; step < 300 && view().phase === 'offered'; step++) script.pass(100)
    }
    answer(RefusalCode.busy, { final: false, retryAfterMs: 1_000 })
    t.is(view().phase, 'waiting')
    for (let step = 0; step < 300 && view().phase === 'waiting'; step++) script.pass(100)
    answer(RefusalCode.notAllowed, { field: 'job' })
    t.is(view().phase, phase)
  })
