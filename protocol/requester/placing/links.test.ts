import test from 'ava'
import type { PastLinks } from '../../market/links.ts'
import type { Bid } from '../../messages/messages.ts'
import { bidOf, Script, specOf, submitOf } from '../_script.ts'

const PEERS = ['p1', 'p2', 'p3', 'p4', 'p5', 'p6']
const FAST = { mbps: 900, rttMs: 1 }
const SLOW = { mbps: 5, rttMs: 80 }

function planned(links: PastLinks, nodes = 2, bids: Record<string, Partial<Bid>> = {}, script = new Script()): Script {
  script
    .report({ type: 'pastLinks', links })
    .input(submitOf(specOf({}, { nodes })))
    .candidates(PEERS)
  for (const peer of PEERS) script.receive(peer, bidOf({ attempt: 1, name: peer, ...bids[peer] }))
  return script
}

const chosen = (script: Script): string[] =>
  script.job().plan.flatMap(({ peer, role }) => (role === 'member' ? peer : []))

/** The order without any known link. */
const [a = '', b = '', c = '', d = '', e = '', f = ''] = planned({})
  .job()
  .plan.map(({ peer }) => peer)

test('the group whose slowest link is the fastest is chosen, and the plan has its values', (t) => {
  const script = planned(
    { [`${a} ${b}`]: FAST, [`${d} ${e}`]: FAST, [`${e} ${f}`]: FAST, [`${f} ${d}`]: { mbps: 300, rttMs: 4 } },
    3
  )
  t.deepEqual(chosen(script), [d, e, f])
  t.deepEqual(script.job().plan[0]?.link, { mbps: 300, rttMs: 4, peers: 2 })
})

test('a link that is slow in one direction, far or dead is avoided, and an ordinary one is not', (t) => {
  for (const link of [SLOW, { mbps: 0, rttMs: 1 }])
    t.deepEqual(chosen(planned({ [`${a} ${b}`]: FAST, [`${b} ${a}`]: link })), [a, c])
  t.deepEqual(chosen(planned({ [`${a} ${b}`]: { rttMs: 400 } })), [a, c])
  t.deepEqual(chosen(planned({ [`${a} ${b}`]: { mbps: 40, rttMs: 45 }, [`${b} ${a}`]: { rttMs: 400 } })), [a, b])
})

test('a fast link outweighs a slightly later start, but no long wait, higher price or earlier failure', (t) => {
  const links = { [`${e} ${f}`]: FAST }
  t.deepEqual(chosen(planned(links, 2, { [f]: { startWaitMs: 2_000 } })), [e, f])
  t.deepEqual(chosen(planned(links, 2, { [f]: { startWaitMs: 600_000 } })), [a, b])
  t.deepEqual(chosen(planned(links, 2, { [f]: { priceMicroPerGpuHour: 1 } })), [a, b])
  const script = new Script()
  script.report({ type: 'pastFailures', failures: { [f]: script.wallMs } })
  t.deepEqual(chosen(planned(links, 2, {}, script)), [a, b])
})

test('a spare that answers first does not break up a well-connected group', (t) => {
  const script = planned({ [`${e} ${f}`]: FAST })
    .grant(a)
    .grant(e)
    .pass(200)
    .grant(f)
  t.deepEqual(
    script.sent('commit').map(({ to }) => to),
    [e, f]
  )
})
