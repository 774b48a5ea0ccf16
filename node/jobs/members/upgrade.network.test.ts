import { join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { saveMembership } from '../../core/config/membership.ts'
import { makeFolderSync } from '../../core/disk/folder.ts'
import { decodeNetworkInvitation } from '../../core/networks/invitation.ts'
import { newSecret, saveNetworkSecret } from '../../core/networks/networks.ts'
import { createIdentity } from '../../network/p2p/identity.ts'
import { until } from '../../network/p2p/_net.ts'
import type { SwarmNode } from '../node.ts'
import { needs, TestNetwork } from '../running/_network.ts'
import { readToken } from '../tokens/token.ts'
import { areConnected, DAY_MS, isMember } from './_lab.ts'
import { newRecoveryKey } from './recovery-key.ts'

async function setUp(t: ExecutionContext, program = async () => 0) {
  const network = await TestNetwork.create(t, { program })
  const secret = newSecret()
  const start = async (name: string, role: 'provider' | 'requester' = 'requester'): Promise<SwarmNode> => {
    const others = [...network.nodes.values()]
    saveNetworkSecret(join(network.dir, name), network.name, { secret, addresses: [] })
    const node = await network.start(name, role)
    for (const other of others) await until(() => areConnected(node, other), `${name} is connected`)
    return node
  }
  return { network, secret, start }
}

const upgrade = async (node: SwarmNode, name: string, members: Record<string, SwarmNode>): Promise<string> =>
  await node.upgrade.found({
    recoveryKey: newRecoveryKey(),
    name,
    members: Object.entries(members).map(([name, { peer }]) => ({ peer, name }))
  })

const isOffered = async (node: SwarmNode): Promise<boolean> =>
  (await node.status()).warnings.some((warning) => warning.includes('swarm network upgrade'))

test.serial('an upgrade keeps a running job, and the old secret then admits only listed machines', async (t) => {
  const started = Promise.withResolvers<void>()
  const released = Promise.withResolvers<number>()
  const { network, secret, start } = await setUp(t, async () => {
    started.resolve()
    return await released.promise
  })
  const anna = await start('anna')
  const tower = await start('tower', 'provider')
  const eve = await start('eve')
  const { job } = await anna.submit(await network.submission(undefined, { needs: { ...needs, nodes: 1 } }))
  await started.promise
  anna.people.setOwn(createIdentity().peer, true)
  const { machines } = await anna.upgrade.plan()
  t.deepEqual(machines.map(({ name, isVerified }) => [name, isVerified]).sort(), [
    ['eve', false],
    ['tower', false]
  ])

  const id = await upgrade(anna, 'anna', { ben: tower })
  await until(async () => await isOffered(tower), 'tower has heard of it')
  t.is(tower.managed.id, undefined, 'it does not follow by itself')
  t.like((await anna.memberAdmin.view()).members, [
    { name: 'anna', enforces: true },
    { name: 'ben', enforces: false }
  ])
  t.like((await tower.upgrade.plan()).offers, [{ id, name: 'ben', unlisted: [eve.peer] }])
  await t.throwsAsync(eve.upgrade.follow(id), { message: /no connected node lists this machine/ })
  await tower.upgrade.follow(id)
  await until(async () => (await eve.status()).connectedPeers === 0, 'eve is disconnected')
  await until(async () => (await anna.memberAdmin.view()).members.every(({ enforces }) => enforces), 'tower enforces')
  released.resolve(0)
  t.like(await anna.wait(job), { attempt: 1, outcome: { cause: 'succeeded' } })

  saveNetworkSecret(join(network.dir, 'late'), network.name, { secret, addresses: [] })
  const late = await network.start('late', 'requester')
  await until(() => areConnected(late, eve), 'the secret still works outside')
  t.false(areConnected(anna, late) || areConnected(tower, late))

  const invitation = decodeNetworkInvitation(anna.memberAdmin.invite('dora', Date.now() + DAY_MS))
  t.is(invitation.secret, undefined)
  saveNetworkSecret(join(network.dir, 'dora'), network.name, invitation)
  const dora = await network.start('dora', 'requester')
  await until(() => isMember(dora), 'dora is a member')
})

test.serial("a node follows its owner's machine by itself, but not a friend or a holder of the secret", async (t) => {
  const { network, start } = await setUp(t)
  const laptop = await start('laptop')
  const desk = await start('desk')
  const eve = await start('eve')
  desk.people.setOwn(laptop.peer, true)
  await desk.people.join(eve.people.invite('anna', Date.now() + DAY_MS))
  await upgrade(eve, 'anna', { laptop, desk })
  await until(async () => (await isOffered(desk)) && (await isOffered(laptop)), 'both have heard of it')
  t.is((await desk.upgrade.plan()).offers.length, 1)
  t.is(desk.managed.id, undefined)
  await eve.close()
  network.nodes.delete('eve')
  await until(() => !areConnected(desk, eve), 'eve has left')

  const id = await upgrade(laptop, 'anna', { anna: desk })
  await until(() => desk.managed.id === id, 'desk has followed')
  await desk.close()
  network.nodes.delete('desk')
  t.true(isMember(await network.start('desk', 'requester')))
})

test.serial('an upgrade ends tokens, and never makes their machines members', async (t) => {
  const { network, start } = await setUp(t)
  const anna = await start('anna')
  await anna.provider.set({ allow: [] })
  const { id, token } = anna.tokens.create({ mine: true, expiresAt: Date.now() + DAY_MS })
  makeFolderSync(join(network.dir, 'pod'), 0o700)
  saveMembership(join(network.dir, 'pod'), readToken(token)!)
  const pod = await network.start('pod', 'provider')
  await until(() => anna.tokens.view[0]?.machines.length === 1, 'the pod has joined')
  const ben = await start('ben')
  t.like(await anna.upgrade.plan(), { tokens: [id], machines: [{ peer: ben.peer }] })
  t.deepEqual(
    (await ben.upgrade.plan()).machines.map(({ peer }) => peer),
    [anna.peer],
    "nor another's"
  )
  await t.throwsAsync(upgrade(anna, 'anna', { pod }), { message: /joined with a token/ })
  await upgrade(anna, 'anna', { ben })
  t.deepEqual(anna.tokens.view, [])
  t.regex((await pod.ownerLink.refused).message, /revoked/)
})
