import { setTimeout as sleep } from 'node:timers/promises'
import test from 'ava'
import { makeNet, makeNode, offer, stopAll, type TestNode, until } from '../_net.ts'

const topic = '/swarm/1/offers/a100/any'

test.serial('an offer reaches each of eight nodes once, on whatever topics it arrives', async (t) => {
  const nodes = await makeNet(8)
  t.teardown(() => stopAll(nodes))
  const topics = [topic, '/swarm/1/offers/h100/any']
  for (const { p2p } of nodes) p2p.subscribe(topics)
  const [publisher, ...others] = nodes as [TestNode, ...TestNode[]]
  const heardBy = (job: string) =>
    others.filter((node) => node.heard.some(({ envelope }) => Buffer.from(envelope).includes(job)))
  // Subscriptions need time to spread. The offer that counts is sent once, after another one has reached all nodes.
  let warm = 0
  await until(async () => {
    await publisher.p2p.publish(topics, publisher.seal(offer(`j-warm${++warm}.`), Date.now(), 60_000))
    return heardBy('j-warm').length === 7
  }, 'some offer at each')
  await until(async () => {
    await publisher.p2p.publish(topics, publisher.seal(offer(`j-warm${++warm}.`), Date.now(), 60_000))
    const job = `j-warm${warm}.`
    return await until(() => heardBy(job).length === 7, job, 1000).then(
      () => true,
      () => false
    )
  }, 'one offer everywhere')
  for (const node of nodes) node.heard.length = 0
  t.true((await publisher.p2p.publish(topics, publisher.seal(offer('j-second'), Date.now(), 60_000))) > 0)
  await until(() => heardBy('j-second').length === 7, 'the second offer everywhere')
  const isSecond = ({ envelope }: { envelope: Uint8Array }) => Buffer.from(envelope).includes('j-second')
  for (const { heard } of others) t.is(heard.filter(isSecond).length, 1)
  t.is(publisher.heard.length, 0)
})

test.serial('publishing without subscribers reaches nobody and does not throw', async (t) => {
  const node = await makeNode()
  await node.p2p.start()
  t.teardown(() => node.p2p.stop())
  t.is(await node.p2p.publish([topic], node.seal(offer(), Date.now(), 60_000)), 0)
})

test.serial('during a flood of 2,000 bad signatures a second few are checked, and honest offers arrive', async (t) => {
  const victim = await makeNode()
  await victim.p2p.start()
  const bootstrap = victim.p2p.addrs()
  const flooder = await makeNode({ bootstrap })
  const honest = await makeNode({ bootstrap })
  await Promise.all([flooder.p2p.start(), honest.p2p.start()])
  t.teardown(() => stopAll([flooder, honest, victim]))
  for (const { p2p } of [victim, flooder, honest]) p2p.subscribe([topic])
  const warm = () => honest.p2p.publish([topic], honest.seal(offer('j-warm'), Date.now(), 60_000))
  await until(async () => (await warm()) > 0 && victim.heard.length > 0, 'gossip works')
  const ready = () => flooder.p2p.publish([topic], flooder.seal(offer('j-warm2'), Date.now(), 60_000))
  await until(async () => (await ready()) > 0 && victim.heard.length > 1, 'the flooder is heard')

  let flooding = true
  t.teardown(() => (flooding = false))
  let sent = 0
  const flood = (async () => {
    for (const start = performance.now(); flooding; await sleep(5)) {
      // A busy machine never catches up, and publishing does not yield to timers or sockets. So a burst has a limit.
      const due = Math.min((performance.now() - start) * 2, sent + 100)
      for (; flooding && sent < due; sent++) {
        const bad = flooder.seal(offer(`j-bad${sent}`), Date.now(), 60_000)
        bad[bad.length - 1] = (bad.at(-1) as number) ^ 1
        await flooder.p2p.publish([topic], bad)
      }
    }
  })()
  await until(() => sent > 0, 'the flood runs')
  for (const job of ['j-h1.', 'j-h2.', 'j-h3.', 'j-h4.', 'j-h5.']) {
    await honest.p2p.publish([topic], honest.seal(offer(job), Date.now(), 60_000))
    await until(() => victim.heard.some(({ envelope }) => Buffer.from(envelope).includes(job)), 'an honest offer')
  }
  await until(() => sent > 3000, 'the flood went on')
  flooding = false
  await flood
  const most = Math.max(
    ...victim.checkedAt.map((from) => victim.checkedAt.filter((at) => at >= from && at < from + 1000).length)
  )
  t.log(`${sent} bad, at most ${most} checks in a second`)
  t.true(most <= 50)
})
