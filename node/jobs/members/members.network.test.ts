import { readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { systemClock } from '../../core/clock.ts'
import { decodeNetworkInvitation } from '../../core/networks/invitation.ts'
import { knownNetwork, saveNetworkSecret } from '../../core/networks/networks.ts'
import { isOwnerOnly } from '../../core/state/recoveries.ts'
import { until } from '../../network/p2p/_net.ts'
import type { SwarmNode } from '../node.ts'
import { needs, TestNetwork } from '../running/_network.ts'
import { areConnected, DAY_MS, foundLab, isMember } from './_lab.ts'
import { newRecoveryKey } from './recovery-key.ts'

async function setUp(t: ExecutionContext) {
  const network = await TestNetwork.create(t, { program: async () => 0 })
  const stop = async (name: string): Promise<void> => {
    await network.nodes.get(name)?.close()
    network.nodes.delete(name)
  }
  return { network, stop, ...(await foundLab(network)) }
}

async function problemOf(node: SwarmNode): Promise<string> {
  await until(async () => (await node.status()).membership?.isRefused === true, 'it is refused')
  return (await node.status()).membership?.problem ?? ''
}

const namesOn = async (node: SwarmNode): Promise<string[]> =>
  (await node.memberAdmin.view()).members.map(({ name }) => name)

test.serial('an invitation admits one machine, and members work while no admin is online', async (t) => {
  const { network, admin, startWith, join: invite, stop } = await setUp(t)
  const invitation = admin.memberAdmin.invite('Ben', Date.now() + DAY_MS)
  t.like((await admin.memberAdmin.view()).invitations, [{ name: 'ben', byName: 'anna' }])
  const ben = await startWith(invitation, 'ben')
  await until(() => isMember(ben), 'ben is a member')
  t.is(knownNetwork(join(network.dir, 'ben'), network.name)?.credential, undefined, 'nothing of it is kept')
  t.regex(await problemOf(await startWith(invitation, 'eve')), /was used by another machine/)
  await stop('eve')
  await invite('carl', 'provider')
  t.like(await admin.memberAdmin.view(), { invitations: [] })
  await stop('anna')
  await stop('ben')

  const returned = await network.start('ben', 'requester')
  const { job } = await returned.submit(await network.submission(undefined, { needs: { ...needs, nodes: 1 } }))
  t.like((await returned.wait(job)).outcome, { cause: 'succeeded' })
  t.deepEqual(await namesOn(returned), ['anna', 'ben', 'carl'])
  t.throws(() => returned.memberAdmin.invite('eve', Date.now() + DAY_MS), { message: /no admin of .*; ask anna/ })
})

test.serial("an expired or withdrawn invitation, and the network's ID alone, admit nobody", async (t) => {
  const { network, admin, startWith } = await setUp(t)
  const expiresAt = Date.now() + 50
  const expired = admin.memberAdmin.invite('late', expiresAt)
  const withdrawn = admin.memberAdmin.invite('gone', Date.now() + DAY_MS)
  t.like(await admin.memberAdmin.remove('gone'), { machines: [], invitations: 1 })
  await until(() => systemClock.wallMs() > expiresAt, 'the invitation has expired')
  t.regex(await problemOf(await startWith(expired, 'late')), /has expired/)
  t.regex(await problemOf(await startWith(withdrawn, 'gone')), /was revoked/)

  const { id, addresses } = decodeNetworkInvitation(expired)
  saveNetworkSecret(join(network.dir, 'outsider'), network.name, { id, addresses, credential: {} })
  const outsider = await network.start('outsider', 'requester')
  await until(async () => (await outsider.status()).joinFailures.length > 0, 'a dial has failed')
  t.is(outsider.managed.roll?.members.size, 0, 'it has learned no names')
  t.is((await admin.status()).connectedPeers, 0)
  t.deepEqual(await namesOn(admin), ['anna'])
})

test.serial('a newcomer that meets another member first waits for its admin', async (t) => {
  const { network, admin, startWith, join: invite, stop } = await setUp(t)
  const ben = await invite('ben')
  const invitation = admin.memberAdmin.invite('dora', Date.now() + DAY_MS)
  await until(() => ben.managed.roll?.invites.size === 2, 'ben knows the invitation')
  await stop('anna')
  const dora = await startWith(invitation, 'dora')
  await until(async () => (await dora.status()).membership?.role === 'newcomer', 'dora has met ben')
  t.regex((await dora.status()).warnings.join(), /the machine of .*, who made the invitation, must be online/)
  await network.start('anna', 'requester')
  await until(() => isMember(dora), 'dora is a member')
  await until(async () => (await namesOn(dora)).length === 3, 'dora has the whole list')
})

test.serial(
  'a removal ends all machines of a person, reaches an offline member later, and can be undone',
  async (t) => {
    const { network, admin, join: invite, stop } = await setUp(t)
    const ben = await invite('ben')
    const { peer: carlsPeer } = await invite('carl')
    const laptop = await invite('eve', 'requester', 'laptop')
    const desk = await invite('eve', 'requester', 'desk')
    await until(() => network.nodes.get('carl')?.managed.roll?.members.size === 5, 'carl knows everybody')
    await stop('carl')

    const result = await admin.memberAdmin.remove('Eve')
    t.deepEqual(result.machines.map(({ peer }) => peer).sort(), [laptop.peer, desk.peer].sort())
    t.like(result, { confirmed: 1, unconfirmed: [{ peer: carlsPeer, name: 'carl', reason: 'unreachable' }] })
    t.true(ben.managed.isRemoved(laptop.peer) && ben.managed.isRemoved(desk.peer))
    for (const node of [laptop, desk]) {
      t.regex(await problemOf(node), /^anna removed this machine from .* Nothing here was deleted/)
      await until(async () => (await node.status()).connectedPeers === 0, 'it is disconnected')
    }
    await t.throwsAsync(laptop.submit(await network.submission()), { message: /anna removed this machine/ })

    await stop('anna')
    const carl = await network.start('carl', 'requester')
    await until(() => carl.managed.isRemoved(laptop.peer), 'carl has learned of it without the admin')

    const returned = await network.start('anna', 'requester')
    t.is((await returned.memberAdmin.restore('eve')).machines.length, 2)
    await until(() => isMember(laptop) && isMember(desk) && !carl.managed.isRemoved(desk.peer), 'eve is back')
  }
)

test.serial('undoing the removal of a person leaves out a machine that was removed before', async (t) => {
  const { admin, join: invite, stop } = await setUp(t)
  const stolen = await invite('ben', 'requester', 'stolen')
  const desk = await invite('ben', 'requester', 'desk')
  await Promise.all([stop('stolen'), stop('desk')])
  await admin.memberAdmin.remove(stolen.peer.slice(-8))
  await admin.memberAdmin.remove('ben')
  t.deepEqual(
    (await admin.memberAdmin.restore('ben')).machines.map(({ peer }) => peer),
    [desk.peer]
  )
  t.true(admin.managed.isRemoved(stolen.peer))
  await t.throwsAsync(admin.memberAdmin.remove('benn'), { message: /no member is named benn/ })
})

test.serial('the recovery key replaces a stolen admin, even on a machine that the thief removed', async (t) => {
  const { admin: stolen, recoveryKey, join: invite } = await setUp(t)
  const ben = await invite('ben')
  const carl = await invite('carl')
  await until(() => ben.managed.roll?.members.size === 3, 'ben knows everybody')
  const discardSince = Date.now() + 1
  await until(() => Date.now() > discardSince, 'the theft is later than these admissions')
  const thief = await invite('thief')
  await stolen.memberAdmin.remove('ben')
  await problemOf(ben)

  const wrongKey = { who: 'ben', isAdmin: true, recoveryKey: newRecoveryKey() }
  await t.throwsAsync(ben.memberAdmin.changeAdmins(wrongKey), { message: /not the recovery key/ })
  await ben.memberAdmin.changeAdmins({ who: 'ben', isAdmin: true, recoveryKey })
  await until(() => ben.managed.roll?.members.size === 4, 'ben is back, and knows the thief')
  await t.throwsAsync(ben.memberAdmin.remove('anna'), { message: /only the recovery key can drop/ })
  const drop = { who: 'anna', isAdmin: false, recoveryKey, discardSince }
  t.like(await ben.memberAdmin.changeAdmins({ ...drop, dryRun: true }), { leaving: [{ peer: thief.peer }] })
  t.false(ben.managed.isRemoved(thief.peer))
  const { discarded } = await ben.memberAdmin.changeAdmins(drop)
  t.deepEqual(discarded.map(({ action, name }) => `${action} ${name}`).sort(), ['admitted thief', 'removed ben'])
  await ben.memberAdmin.remove('anna')
  t.deepEqual(await namesOn(carl), ['ben', 'carl'])
  t.true(carl.managed.isRemoved(thief.peer) && carl.managed.isRemoved(stolen.peer))
  await until(() => !areConnected(carl, thief), 'the thief is disconnected')
  await t.throwsAsync(ben.memberAdmin.changeAdmins({ who: 'ben', isAdmin: false, recoveryKey }), {
    message: /no admin/
  })
})

test.serial('a token that is revoked while its owner is in another network ends when she returns', async (t) => {
  const { network, join: invite, admin, stop } = await setUp(t)
  const ben = await invite('ben')
  const { id } = ben.tokens.create({ mine: false, expiresAt: Date.now() + DAY_MS })
  await stop('ben')
  await (await network.start('ben', 'requester', {}, { network: 'elsewhere' })).tokens.revoke(id)
  await stop('ben')
  await network.start('ben', 'requester')
  const isRevoked = (): boolean => admin.managed.roll?.isRevoked({ by: ben.peer, label: id }) === true
  await t.notThrowsAsync(until(isRevoked, 'the admin knows of it'))
})

const DAMAGES: Record<string, (file: string, copy: string) => void> = {
  'a deleted file': (file) => rmSync(file),
  'a lost record': (file) => writeFileSync(file, readFileSync(file, 'utf8').replace(/,\n +"[\w-]+"\n/, '\n')),
  'a deleted file and copy': (file, copy) => [file, copy].forEach((each) => rmSync(each))
}

for (const [name, damage] of Object.entries(DAMAGES))
  test.serial(`after ${name}, a node serves only its owner, and still knows or learns the removals`, async (t) => {
    const { network, admin, join: invite, stop } = await setUp(t)
    await invite('ben', 'provider')
    const { peer: eve } = await invite('eve')
    await stop('eve')
    await admin.memberAdmin.remove('eve')
    await stop('ben')
    const dataDir = join(network.dir, 'ben')
    damage(join(dataDir, 'members.json'), join(dataDir, 'last-good', 'members.json'))
    const ben = await network.start('ben', 'provider')
    t.true(isOwnerOnly(dataDir))
    await until(() => isMember(ben) && ben.managed.isRemoved(eve), 'ben has the list again')
  })
