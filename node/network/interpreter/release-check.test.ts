import test from 'ava'
import type { Report } from '../../../protocol/inputs.ts'
import { refusal } from '../../../protocol/messages/make.ts'
import { type Message, RefusalCode } from '../../../protocol/messages/messages.ts'
import { ReleaseCheck } from './release-check.ts'
import type { Network } from './world.ts'

const ATTEMPT = { job: 'j-0123456789abcdef', attempt: 1 }
const message = (type: Message['type']): Message => ({ type, ...ATTEMPT }) as Message
const unfit = refusal('jobOffer', ATTEMPT, { code: RefusalCode.gpuCount })

function setUp() {
  const reports: Report[] = []
  const replies: Message[] = []
  const check = new ReleaseCheck({
    network: { outdated: new Map([['old', '0.8.0']]) } as Partial<Network> as Network,
    nameOf: (peer) => `${peer}-box`,
    report: (report) => void reports.push(report),
    reply: (_, body) => void replies.push(body)
  })
  return { check, reports, replies }
}

for (const [what, body, expected] of [
  ['offer', message('jobOffer'), { passes: false, waits: true, isRefused: true }],
  ['award', message('award'), { passes: false, waits: true, isRefused: true }],
  ['commit', message('commit'), { passes: false, waits: true, isRefused: false }],
  ['bid', message('bid'), { passes: false, waits: true, isRefused: false }],
  ['refusal for being busy', { ...unfit, final: false }, { passes: false, waits: true, isRefused: false }],
  ['refusal for a pause', { ...unfit, closure: { isPaused: true } }, { passes: false, waits: true, isRefused: false }],
  ['refusal for not fitting', unfit, { passes: true, waits: false, isRefused: false }],
  ['result', message('result'), { passes: false, waits: true, isRefused: false }],
  ['question about its job', message('statusAsk'), { passes: true, waits: true, isRefused: false }]
] as const) {
  test(`an outdated peer's ${what}`, (t) => {
    const { check, reports, replies } = setUp()
    t.true(check.mayReceive('new', body))
    const passes = check.mayReceive('old', body)
    t.deepEqual({ passes, waits: reports.length === 1, isRefused: replies.length === 1 }, expected)
    for (const report of reports) t.like(report, { type: 'outdated', ...ATTEMPT, have: '0.8.0 on old-box' })
    for (const reply of replies) t.true(check.maySend('old', reply))
  })
}

test('an outdated peer gets offers and finished results, and nothing that starts or continues a job', (t) => {
  const { check } = setUp()
  const types = ['jobOffer', 'bid', 'award', 'leaseGrant', 'commit', 'leaseRenew', 'leaseEnd', 'result'] as const
  t.deepEqual(
    types.filter((type) => check.maySend('old', message(type))),
    ['jobOffer', 'result']
  )
  t.true(types.every((type) => check.maySend('new', message(type))))
})
