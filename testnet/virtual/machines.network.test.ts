import test from 'ava'
import { makeNet, stopAll, until } from '../../node/network/p2p/_net.ts'
import { offerTopics } from '../../protocol/advert/keys.ts'
import { NO_REQUIREMENTS } from '../../protocol/messages/messages.ts'
import { Offers } from '../sim/machines/offers.ts'
import { Purpose, Stream } from '../sim/math/random.ts'
import { UNCONSTRAINED_NODE } from '../sim/scenario/scenario.ts'
import { DEFAULT_JOBS_SPEC } from '../sim/workload/jobs.ts'
import { calibrationScenario } from './calibration-scenario.ts'
import { VirtualMachines } from './machines.ts'
import { NETWORK, type VirtualNode } from './network.ts'

const NODES = 4

test('on real libp2p, a gang forms among the neighbors of a large network, without gossip or adverts', async (t) => {
  const peers = await makeNet(NODES, { network: NETWORK }, NODES - 1)
  const nodes = peers.map(({ p2p, identity }, place) => ({ place, keys: identity, p2p }) as VirtualNode)
  const requester = nodes[0]!
  const gpu = { model: 'a100', vramMib: 81_920, units: 1, microPerGpuHour: 0 }
  const population = [
    { ...UNCONSTRAINED_NODE, name: 'requester', count: 1 },
    { ...UNCONSTRAINED_NODE, name: 'provider', count: NODES - 1, gpu }
  ]
  const offers = new Offers({
    scenario: { ...calibrationScenario(NODES, { initMs: 0, transitionMs: 0, measureMs: 1 }), population },
    classOf: Uint16Array.of(0, 1, 1, 1),
    region: new Uint16Array(NODES),
    udp: new Uint8Array(NODES),
    hasRouters: false
  })
  const counted: string[] = []
  const machines = new VirtualMachines({
    metrics: { count: (name) => counted.push(name), sample: () => {}, series: () => {} },
    now: () => Math.floor(performance.now()),
    jobs: { ...DEFAULT_JOBS_SPEC, nodes: { least: 2, most: 2 } },
    settingsOf: ({ place, keys }) => offers.settingsOf(place, keys.peer)
  })
  t.teardown(async () => {
    for (const node of nodes) machines.stop(node)
    await stopAll(peers)
  })
  for (const { p2p } of nodes) p2p.advertise = async () => 0
  requester.p2p.networkNodes = () => 10_000
  requester.p2p.publish = () => t.fail('the job was gossiped')
  for (const node of nodes) machines.start(node)
  const subscribers = (): string[] => offerTopics(NO_REQUIREMENTS).flatMap(requester.p2p.subscribers)
  await until(() => subscribers().length === NODES - 1, 'the subscriptions have arrived')
  // The lookup of a small network also asks connected peers, which would hide a fault.
  requester.p2p.lookup = () => new Promise(() => {})

  machines.submit(nodes, new Stream(1, Purpose.workload, 0))
  await until(() => counted.includes('offers_matched'), 'the job has its leases')
  t.pass()
})
