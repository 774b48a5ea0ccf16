import { mkdtempSync, rmSync } from 'node:fs'
import { networkInterfaces, tmpdir } from 'node:os'
import { join } from 'node:path'
import { type Multiaddr, multiaddr } from '@multiformats/multiaddr'
import test from 'ava'
import { Registry } from 'prom-client'
import { connected, makeNode, offer, stopAll, until } from '../_net.ts'
import { createIdentity } from '../identity.ts'
import type { SwarmLibp2p } from '../swarm-libp2p.ts'
import type { P2p } from '../p2p.ts'
import { createP2p } from '../create-p2p.ts'

/** Nobody else takes a port here while a node is away. */
const OWN_HOST = ['/ip4/127.0.0.2/tcp/0']

test.serial('a restarted node rejoins through remembered peers if the bootstrap is gone', async (t) => {
  const folder = mkdtempSync(join(tmpdir(), 'swarm-peers-'))
  t.teardown(() => rmSync(folder, { recursive: true }))
  const boot = await makeNode({ listen: OWN_HOST })
  await boot.p2p.start()
  const bootstrap = boot.p2p.addrs()
  const stays = await makeNode({ bootstrap })
  const identity = createIdentity()
  let libp2p: SwarmLibp2p | undefined
  const onComposed = (composed: SwarmLibp2p): void => void (libp2p = composed)
  let node = await makeNode({ bootstrap, identity, datastore: folder, onComposed })
  await Promise.all([stays.p2p.start(), node.p2p.start()])
  const identified = (p2p: P2p) => p2p.peers().filter((peer) => peer.connected && peer.agent !== undefined).length
  await until(() => identified(node.p2p) === 2 && identified(stays.p2p) === 2, 'all know each other')
  const stored = async (): Promise<string[]> =>
    ((await libp2p?.peerStore.all()) ?? [])
      .filter(({ id }) => id.toString() === stays.p2p.self)
      .flatMap(({ addresses }) => addresses.map(({ multiaddr }) => multiaddr.toString()))
  // A peer that was dialled learns the other's listening address a moment after its identity.
  const isRemembered = async (): Promise<boolean> =>
    (await stored()).some((address) => stays.p2p.addrs().some((one) => one.startsWith(address)))
  await until(isRemembered, 'the other is remembered')
  await node.p2p.stop()
  await boot.p2p.stop()
  node = await makeNode({ bootstrap, identity, datastore: folder, onComposed })
  await node.p2p.start()
  t.teardown(() => stopAll([node, stays]))
  const hasRejoined = (): boolean =>
    node.p2p.peers().some(({ peer, connected }) => connected && peer === stays.p2p.self)
  // Other connections do not matter: nodes of other tests may find this one on a port that was theirs.
  await until(hasRejoined, 'rejoined').catch(async (error: Error) => {
    const seen = { stored: await stored(), listens: stays.p2p.addrs(), failures: node.p2p.joinFailures() }
    t.log(JSON.stringify({ ...seen, peers: node.p2p.peers(), stays: stays.p2p.peers() }))
    throw error
  })
  await until(() => node.p2p.joinFailures().length === 1, 'the bootstrap is named')
  t.is(node.p2p.joinFailures()[0]?.address, bootstrap[0])
  t.regex(node.p2p.joinFailures()[0]?.reason ?? '', /connection refused/)
})

test.serial('a node starts without its bootstrap, reports why, and joins when the bootstrap is there', async (t) => {
  const identity = createIdentity()
  let boot = await makeNode({ identity, listen: OWN_HOST })
  await boot.p2p.start()
  const bootstrap = boot.p2p.addrs()
  await boot.p2p.stop()
  const node = await makeNode({ bootstrap: [...bootstrap, '/ip4/100.64.0.9/tcp/4101'] })
  await node.p2p.start()
  await until(() => node.p2p.joinFailures().length === 2, 'both failed')
  t.regex(
    node.p2p.joinFailures().find(({ address }) => address.includes('100.64'))?.reason ?? '',
    /address rules forbid/
  )
  boot = await makeNode({ identity, listen: [(bootstrap[0] as string).replace(/\/p2p\/.*/, '')] })
  await boot.p2p.start()
  t.teardown(() => stopAll([node, boot]))
  await until(() => connected(node.p2p) === 1, 'joined')
  t.deepEqual(
    node.p2p.joinFailures().map(({ address }) => address),
    ['/ip4/100.64.0.9/tcp/4101']
  )
})

test.serial('a bootstrap needs no peer id, and peers are listed with their details', async (t) => {
  const registry = new Registry()
  const boot = await makeNode({ version: '1.2.3', registry })
  await boot.p2p.start()
  const node = await makeNode({ bootstrap: boot.p2p.addrs().map((address) => address.replace(/\/p2p\/.*/, '')) })
  await node.p2p.start()
  t.teardown(() => stopAll([node, boot]))
  await until(() => node.p2p.peers()[0]?.agent !== undefined, 'identified')
  t.like(node.p2p.peers()[0], { peer: boot.p2p.self, connected: true, direction: 'outbound' })
  t.regex(node.p2p.peers()[0]?.agent ?? '', /swarm\/1\.2\.3/)
  t.deepEqual(node.p2p.joinFailures(), [])
  t.is(boot.p2p.reachability().reachable, 'yes')
  t.regex(boot.p2p.reachability().evidence[0] ?? '', /connected to this node from this host/)
  t.is(node.p2p.reachability().reachable, 'unknown')
  t.regex(await registry.metrics(), /libp2p_data_transfer_bytes_total\{protocol=/)
  await boot.p2p.stop()
  await until(() => node.p2p.peers()[0]?.connected === false, 'gone')
})

test.serial('a node without any address joins through what a source finds', async (t) => {
  const boot = await makeNode()
  await boot.p2p.start()
  const source = {
    name: 'a list',
    find: async (found: (address: Multiaddr) => void) => boot.p2p.addrs().forEach((one) => found(multiaddr(one)))
  }
  const node = await makeNode({ sources: [source] })
  t.teardown(() => stopAll([node, boot]))
  await node.p2p.start()
  await until(() => node.p2p.joining().through !== undefined, 'joined')
  t.is(node.p2p.joining().through?.source, 'a list')
})

test.serial('a network outlives the machines that its name once stood for', async (t) => {
  const first = await makeNode()
  const second = await makeNode()
  await Promise.all([first.p2p.start(), second.p2p.start()])
  let listed = [...first.p2p.addrs(), '/ip4/127.0.0.1/tcp/1/p2p/12D3KooWD3eckifWpRn9wQpMG9R9hX3sD158z7EqHWmweQAJU5SA']
  const resolveTxt = async (name: string) => {
    t.is(name, '_dnsaddr.meet.example.org')
    return listed.map((address) => [`dnsaddr=${address}`])
  }
  const node = await makeNode({ bootstrap: ['/dnsaddr/meet.example.org'], resolveTxt })
  t.teardown(() => stopAll([node, second]))
  await node.p2p.start()
  const isWith = (p2p: P2p) => () => node.p2p.peers().some(({ peer, connected }) => connected && peer === p2p.self)
  await until(isWith(first.p2p), 'joined through the first machine')
  listed = second.p2p.addrs()
  await first.p2p.stop()
  await until(isWith(second.p2p), 'joined through the second machine')
  await until(() => node.p2p.joinFailures().length === 0, 'the name counts as joined')
})

test.serial('a node listens on IPv4 and IPv6, and names are looked up', async (t) => {
  const hasIpv6 = Object.values(networkInterfaces()).some((rows) => rows?.some(({ address }) => address === '::1'))
  const boot = await makeNode({ listen: ['/ip4/127.0.0.1/tcp/0', ...(hasIpv6 ? ['/ip6/::1/tcp/0'] : [])] })
  await boot.p2p.start()
  const byName = boot.p2p.addrs().map((address) => address.replace(/^\/ip4\/127\.0\.0\.1/, '/dns4/localhost'))
  t.is(byName.length, hasIpv6 ? 2 : 1)
  const nodes = await Promise.all(byName.map((address) => makeNode({ bootstrap: [address], listen: [] })))
  t.teardown(() => stopAll([boot, ...nodes]))
  for (const { p2p } of nodes) {
    await p2p.start()
    await until(() => connected(p2p) > 0, 'joined')
  }
  t.pass()
})

test.serial('errors name invalid settings and a port that is in use', async (t) => {
  const identity = createIdentity()
  const make = (options: object) => createP2p({ network: 'x', identity, ...options })
  await t.throwsAsync(make({ bootstrap: ['gpu.example.org'] }), {
    code: 'ERR_ADDRESS',
    message: /bootstrap: 'gpu\.example\.org'/
  })
  await t.throwsAsync(make({ listen: ['/ip4/1.2.3.4'] }), { code: 'ERR_ADDRESS', message: /listen/ })
  const node = await makeNode()
  await node.p2p.start()
  t.teardown(() => node.p2p.stop())
  const taken = await makeNode({ listen: [(node.p2p.addrs()[0] as string).replace(/\/p2p\/.*/, '')] })
  await t.throwsAsync(taken.p2p.start(), { code: 'ERR_ADDRESS', message: /cannot listen on .*choose another --listen/ })
  await t.throwsAsync(node.p2p.send(identity.peer, 'market', node.seal(offer())), { code: 'ERR_UNREACHABLE' })
})
