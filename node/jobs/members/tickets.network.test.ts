import { mkdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { systemClock } from '../../core/clock.ts'
import { type Membership, readMembership, saveMembership } from '../../core/config/membership.ts'
import { readProjectKey } from '../../core/config/project-key.ts'
import { newSecret, saveNetworkSecret } from '../../core/networks/networks.ts'
import { until } from '../../network/p2p/_net.ts'
import type { SwarmNode } from '../node.ts'
import { decodeFriendInvitation, encodeFriendInvitation } from '../people/friend-text.ts'
import { testPool } from '../pool/_pool.ts'
import { needs, TestNetwork } from '../running/_network.ts'
import { readToken } from '../tokens/token.ts'
import { areConnected, DAY_MS, foundLab, isMember, type Lab } from './_lab.ts'
import { newRecoveryKey } from './recovery-key.ts'

const tomorrow = (): number => Date.now() + DAY_MS

async function setUp(t: ExecutionContext) {
  const time = { aheadMs: 0 }
  const clock = { ...systemClock, wallMs: () => Date.now() + time.aheadMs }
  const network = await TestNetwork.create(t, { program: async () => 0 }, { clock, checkInMs: 2000 })
  const dir = (name: string): string => join(network.dir, name)
  return {
    network,
    time,
    dir,
    /** Starts a machine with a token, or again without one. It accepts jobs from everyone. */
    async machine(name: string, token?: string): Promise<SwarmNode> {
      mkdirSync(dir(name), { recursive: true, mode: 0o700 })
      if (token !== undefined) saveMembership(dir(name), readToken(token) as Membership)
      return await network.start(name, 'provider')
    },
    async stop(name: string): Promise<void> {
      await network.nodes.get(name)?.close()
      network.nodes.delete(name)
    },
    /** How a job ends that may run only on this provider. */
    async run(node: SwarmNode, provider: SwarmNode, isExpected = true): Promise<string | undefined> {
      await until(() => areConnected(node, provider), 'the provider is connected')
      const impatience = isExpected ? {} : { waitMs: 0, times: { bidsMs: 2000 } }
      const fields = { needs: { ...needs, nodes: 1 }, only: provider.peer, ...impatience }
      const { job } = await node.submit(await network.submission(undefined, fields))
      return (await node.wait(job)).outcome?.cause
    }
  }
}

function createToken(owner: SwarmNode) {
  return owner.tokens.create({ mine: true, expiresAt: tomorrow() })
}

async function befriend(one: SwarmNode, other: SwarmNode, name: string): Promise<void> {
  await other.people.join(one.people.invite(name, tomorrow()))
}

async function hasJoined(machine: SwarmNode): Promise<void> {
  await until(() => machine.ownerLink.view?.hasJoined === true, 'the machine has joined')
}

test.serial("a token's machine serves only its issuer and her friends, and submits nothing", async (t) => {
  const { network, machine, run } = await setUp(t)
  const lab = await foundLab(network, 'anna', 'provider')
  const anna = lab.admin
  const ben = await lab.join('ben', 'provider')
  const pod = await machine('pod', createToken(ben).token)
  await hasJoined(pod)
  t.is(await run(ben, pod), 'succeeded')
  t.is(await run(anna, pod, false), 'no-provider')
  t.false((await anna.machines.list()).some(({ peer }) => peer === pod.peer))

  await t.throwsAsync(run(pod, anna), { message: /no right to submit jobs/ })
  // Its holder can change its code.
  Object.assign(pod.ownerLink, { checkMaySubmit: () => {}, checkMayInvite: () => {} })
  t.is(await run(pod, anna, false), 'no-provider')
  t.is(await run(pod, ben, false), 'no-provider')
  t.throws(() => createToken(pod), { message: /no member/ })
  await t.throwsAsync(befriend(anna, pod, 'pod'), { message: /ask an admin/ })
  t.like(
    (await pod.machines.list()).find(({ peer }) => peer === anna.peer),
    { isFromAdvert: true },
    'it gets no report'
  )

  await befriend(ben, anna, 'anna')
  t.is(await run(anna, pod), 'succeeded')
})

test.serial('a machine outlasts the expiry of its token and a restart, but not a revocation', async (t) => {
  const { network, time, machine, stop, run } = await setUp(t)
  const lab = await foundLab(network)
  const ben = await lab.join('ben')
  const { id, token } = createToken(ben)
  await hasJoined(await machine('pod', token))
  await stop('pod')
  time.aheadMs = 2 * DAY_MS
  const refusalOf = async (starting: Promise<SwarmNode>): Promise<string> =>
    (await starting.then(async (node) => await node.ownerLink.refused).catch((error: Error) => error)).message
  t.regex(await refusalOf(machine('late', token)), /the join token has expired/)
  await stop('late')
  const pod = await machine('pod')
  t.is(await run(ben, pod), 'succeeded')

  await stop('pod')
  await ben.tokens.revoke(id)
  await until(() => lab.admin.managed.roll?.isRevoked({ by: ben.peer, label: id }) === true, 'anna knows of it')
  await stop('ben')
  t.regex(await refusalOf(machine('pod')), /the join token was revoked/, 'even while its owner is offline')
})

test.serial('a machine with a new identity key asks for its token, and joins with it again', async (t) => {
  const { network, dir, machine, stop } = await setUp(t)
  const { token } = createToken((await foundLab(network)).admin)
  await hasJoined(await machine('pod', token))
  await stop('pod')
  mkdirSync(dir('clone'), { mode: 0o700 })
  saveMembership(dir('clone'), readMembership(dir('pod')) as Membership)
  const refused = machine('clone').then(async (node) => await node.ownerLink.refused)
  t.regex((await refused.catch((error: Error) => error)).message, /another identity key; start it with the join token/)
  await stop('clone')
  t.is(readMembership(dir('clone'))?.roster, undefined, 'so that the next start takes the token')
  await hasJoined(await machine('clone', token))
})

test.serial('machines wait while their issuer is removed, who can still revoke a token', async (t) => {
  const { network, dir, machine, run } = await setUp(t)
  const lab = await foundLab(network)
  const ben = await lab.join('ben')
  const leaked = createToken(ben)
  const pod = await machine('pod', createToken(ben).token)
  const thief = await machine('thief', leaked.token)
  await Promise.all([pod, thief].map(hasJoined))
  const saved = readMembership(dir('pod'))

  await lab.admin.memberAdmin.remove('ben')
  await until(() => pod.managed.isRemoved(ben.peer) && !isMember(ben), 'both know of the removal')
  await until(() => !pod.peers().some(({ connected }) => connected), 'the machine is disconnected')
  t.regex((await pod.status()).warnings.join(), /join token or project key was removed/)
  t.deepEqual(readMembership(dir('pod')), saved)
  await ben.tokens.revoke(leaked.id)

  await lab.admin.memberAdmin.restore('ben')
  t.is(await run(ben, pod), 'succeeded')
  t.regex((await thief.ownerLink.refused).message, /revoked/)
  const isRevoked = (): boolean => lab.admin.managed.roll?.isRevoked({ by: ben.peer, label: leaked.id }) === true
  await until(isRevoked, 'the revocation is passed on')
})

test.serial('a CI runner uses only the machines of its project, until its key or its issuer is removed', async (t) => {
  const { network, run } = await setUp(t)
  const lab = await foundLab(network, 'anna', 'provider')
  const anna = lab.admin
  const ben = await lab.join('ben')
  const carl = await lab.join('carl', 'provider')
  await befriend(ben, carl, 'carl')
  const startRunner = async (name: string, role: 'provider' | 'requester'): Promise<SwarmNode> => {
    const projectKey = ben.projects.add({ name, unitMs: DAY_MS, endsAt: tomorrow() })
    return await network.start(name, role, {}, { projectKey })
  }
  const ci = await startRunner('ci', 'provider')
  t.is(await run(ci, carl), 'succeeded')
  t.is(await run(ci, anna, false), 'no-provider', 'although she allows everyone')
  t.is(await run(ben, ci, false), 'no-provider')
  t.throws(() => ci.people.invite('eve', tomorrow()), { message: /only members/ })

  await ben.projects.remove('ci')
  await until(() => [anna, ben, carl].every((member) => !areConnected(member, ci)), 'the runner is disconnected')
  t.regex((await ci.status()).warnings.join(), /project ci: the project owner has revoked/)

  const nightly = await startRunner('nightly', 'requester')
  await until(() => areConnected(carl, nightly), 'the runner is connected')
  await anna.memberAdmin.remove('ben')
  await until(() => !areConnected(carl, nightly), 'it ends with its issuer')
})

test.serial("a pool runs a job of its owner's friend on two providers", async (t) => {
  const founded = Promise.withResolvers<Lab>()
  const startOwner = async (network: TestNetwork): Promise<SwarmNode> => {
    founded.resolve(await foundLab(network, 'owner'))
    return (await founded.promise).admin
  }
  const { network, owner, pool, cluster, soon } = await testPool(t, { startOwner })
  const ben = await (await founded.promise).join('ben')
  await befriend(owner, ben, 'ben')
  await soon(() => pool.provider.view().settings.friends?.includes(ben.peer) === true)
  const { job } = await ben.submit(await network.submission(undefined, { only: pool.peer }))
  t.like(await ben.wait(job), { outcome: { cause: 'succeeded' }, members: { length: 2 } })
  await soon(() => cluster.slots.size === 0)
})

test.serial('after an upgrade, nothing carries the secret, and an invitation with it still works', async (t) => {
  const { network, dir, machine } = await setUp(t)
  const secret = Buffer.from(newSecret())
  for (const name of ['anna', 'ben']) saveNetworkSecret(dir(name), network.name, { secret, addresses: [] })
  const anna = await network.start('anna', 'requester')
  const ben = await network.start('ben', 'requester')
  await until(() => areConnected(anna, ben), 'ben is connected')
  const members = [{ peer: ben.peer, name: 'ben' }]
  await anna.upgrade.found({ recoveryKey: newRecoveryKey(), name: 'anna', members })
  await befriend(ben, anna, 'anna')

  const invitation = decodeFriendInvitation(anna.people.invite('carl', tomorrow()))
  t.like(invitation, { secret: undefined, managed: { id: anna.managed.id } })
  const elsewhere = encodeFriendInvitation({ ...invitation, managed: { id: '00'.repeat(16) } })
  await t.throwsAsync(ben.people.join(elsewhere), { message: /ask an admin/ })
  const { token, warnings } = createToken(anna)
  t.notRegex(warnings.join(), /never expires/)
  await hasJoined(await machine('pod', token))
  const projectKey = readProjectKey(anna.projects.add({ name: 'ci', unitMs: DAY_MS, endsAt: tomorrow() }))
  for (const held of [projectKey, readToken(token), JSON.parse(readFileSync(dir('pod/owner.json'), 'utf8'))]) {
    t.false(JSON.stringify(held).includes(secret.toString('base64url')))
  }
})
