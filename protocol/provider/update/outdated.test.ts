import test from 'ava'
import { JOB, peers, REQUESTER } from '../_fixtures.ts'
import { Net, programExits } from '../_net.ts'

const [a, b] = peers as [string, string]
const RETENTION_MS = 120_000

/** A result that waits at the lead `b`, with a copy at `a`. */
function uncollected(): Net {
  const net = new Net(2)
  net.form(undefined, { retentionMs: RETENTION_MS })
  net.away = true
  programExits(net, b)
  return net
}

function seeOutdated(net: Net, peer: string, forMs: number): void {
  for (let ms = 0; ms < forMs; ms += 30_000) {
    for (const node of net.nodes.values())
      node.report({ type: 'outdated', peer, job: JOB, attempt: 1, asked: '', have: '' })
    net.wait(30_000)
  }
}

test('a result, its copy and the receipts wait for an outdated requester, also through a restart', (t) => {
  const net = uncollected()
  seeOutdated(net, REQUESTER, 10 * RETENTION_MS)
  for (const node of net.nodes.values()) node.restart()
  net.wait(30_000)
  t.is(net.node(b).gang()?.phase, 'serving')
  t.is(net.node(a).state.table.copies[`${JOB}/1`]?.phase, 'kept')

  net.away = false
  net.wait(40_000)
  t.is(net.last('result', b).outputs.length, 2)
  t.is(net.node(b).gang()?.phase, 'closed')
  for (const member of [a, b]) t.true(net.events(member).includes('receipt:countersigned'))
})

test('the retention counts from the last contact with an outdated requester', (t) => {
  const net = uncollected()
  seeOutdated(net, REQUESTER, 2 * RETENTION_MS)
  net.wait(RETENTION_MS)
  for (const member of [a, b]) t.is(net.did('dropOutputs', member).length, 1)
})

test('another outdated peer prolongs nothing', (t) => {
  const net = uncollected()
  seeOutdated(net, 'somebody', RETENTION_MS + 30_000)
  for (const member of [a, b]) t.is(net.did('dropOutputs', member).length, 1)
})
