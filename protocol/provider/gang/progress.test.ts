import test from 'ava'
import { peers, REQUESTER } from '../_fixtures.ts'
import { Net, programExits } from '../_net.ts'

const [a, b] = peers as [string, string]
const reported = { type: 'reported', metrics: { loss: 0.25 }, step: 7 } as const

test('each member sends its reports to the requester with numbers of its own', (t) => {
  const net = new Net(2)
  net.form()
  for (const peer of [b, b, a]) net.report(peer, { ...reported, ...net.node(peer).about() })
  const sent = net.sent.filter(({ body }) => body.type === 'progress')
  t.deepEqual(
    sent.map(({ from, to, body }) => [from, to, body.type === 'progress' && body.number]),
    [
      [b, REQUESTER, 1],
      [b, REQUESTER, 2],
      [a, REQUESTER, 1]
    ]
  )
  t.like(net.last('progress', a), { metrics: { loss: 0.25 }, step: 7, epoch: net.node(a).about().epoch })
})

test('the Result has the last report of the lead, even if its node restarted before the Result', (t) => {
  const net = new Net(1)
  net.form()
  for (const step of [7, 8]) net.report(a, { ...reported, step, ...net.node(a).about() })
  net.withhold = (effect) => effect.type === 'keepOutputs'
  programExits(net, a)
  t.is(net.count('result'), 0)
  net.withhold = () => false
  net.restart(a)
  t.deepEqual(net.last('result', a)?.lastReport, { number: 2, metrics: { loss: 0.25 }, step: 8 })
})

test('reports before the start, after the end or with another epoch are not sent', (t) => {
  const net = new Net(1)
  net.withhold = (effect) => effect.type === 'startWork'
  net.form()
  net.report(a, { ...reported, ...net.node(a).about() })
  t.is(net.count('progress'), 0)

  const other = new Net(1)
  other.form()
  const about = other.node(a).about()
  other.report(a, { ...reported, ...about, epoch: about.epoch + 1 })
  programExits(other, a)
  other.report(a, { ...reported, ...about })
  t.is(other.count('progress'), 0)
})

test('scalars go to the requester, and their summary is in the Result', (t) => {
  const curves = [{ run: '', tag: 'loss', steps: [1], values: [0.5] }]
  const net = new Net(1)
  net.form([a])
  net.report(a, { type: 'scalarsLogged', curves, summary: curves, ...net.node(a).about() })
  programExits(net, a)
  t.deepEqual([net.count('scalars'), net.count('progress')], [1, 0])
  t.deepEqual(net.last('result', a)?.scalars, { number: 1, curves })
})
