import test from 'ava'
import { EndCause } from '../../messages/messages.ts'
import { type Bench, running } from '../_bench.ts'
import { JOB, REQUESTER } from '../_fixtures.ts'
import { Net } from '../_net.ts'

const release = (cause: EndCause) => ({ type: 'release', job: JOB, attempt: 1, cause }) as const

test('a stopped program gets 30 s to save its work, or as long as its job asks for', (t) => {
  t.like(running().hear(REQUESTER, release(EndCause.stopped)).did('stopWork'), [{ pack: true, graceMs: 30_000 }])
  const asked = running({ graceMs: 300_000 }).hear(REQUESTER, release(EndCause.stopped))
  t.like(asked.did('stopWork'), [{ graceMs: 300_000 }])
  t.like(asked.wait(30_000).did('stopWork'), [{ graceMs: 300_000 }], 'a repeated stop takes nothing away')
})

test('more than 20 min are never waited for, whatever a job asks for', (t) => {
  const bench = running({ graceMs: Number.MAX_SAFE_INTEGER }).hear(REQUESTER, release(EndCause.stopped))
  t.like(bench.did('stopWork'), [{ graceMs: 1_200_000 }])
})

test('so does a program whose term is over, and one whose provider leaves', (t) => {
  t.like(running({ termMs: 60_000 }).wait(60_000).did('stopWork')[0], { graceMs: 30_000 })
  const leaving = running().feed({ type: 'command', command: { type: 'endLeases', cause: EndCause.withdrawn } })
  t.like(leaving.did('stopWork')[0], { graceMs: 30_000 })
})

test('a member stays while the program at the lead saves its work, unless it is this member that leaves', (t) => {
  const form = (): { net: Net; head: Bench; lead: string } => {
    const net = new Net(2)
    const [head = '', lead = ''] = net.nodes.keys()
    net.form()
    return { net, head: net.node(head), lead }
  }
  const { net, head, lead } = form()
  net.say(lead, { ...release(EndCause.stopped), job: net.named.job })
  t.like(net.did('stopWork', head.self)[0], { graceMs: 30_000, afterLead: true })
  const leaving = form().head.feed({ type: 'command', command: { type: 'endLeases', cause: EndCause.withdrawn } })
  t.like(leaving.did('stopWork')[0], { graceMs: 30_000, afterLead: undefined })
})

test('if the program has failed, nothing of it is waited for', (t) => {
  const bench = running({ graceMs: 300_000 })
  const outcome = { cause: EndCause.failed, exitCode: 1, signal: '', peer: '', detail: '', lastLines: [] }
  bench.report({ type: 'programExited', ...bench.about(), outcome })
  t.is(bench.did('stopWork')[0]?.graceMs, undefined)
})

test('the time for saving is not billed', (t) => {
  const bench = running().wait(10_000)
  bench.hear(REQUESTER, {
    type: 'leaseRenew',
    job: JOB,
    attempt: 1,
    epoch: bench.about().epoch,
    number: 1,
    unitMs: 10_000
  })
  bench.hear(REQUESTER, release(EndCause.stopped)).wait(25_000)
  t.like(bench.stopped().sent('leaseEnd')[0]?.body.receipt?.body, { unitMs: 10_000 })
})
