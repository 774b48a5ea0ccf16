/** Commands on nodes that have missed each other's records. `histories.test.ts` combines them at random. */
import test from 'ava'
import { admit, copyOf, invite, keyOf, NOW } from '../../../protocol/network/members/_lab.ts'
import { foundedList, OfflineNode, recoveryKey } from './_offline-node.ts'

const HOUR_MS = 3_600_000
const laptop = keyOf('eve/laptop').peer
const desk = keyOf('eve/desk').peer

/** Anna and Ben are the admins. No node reaches another. */
function lab(): Record<'anna' | 'ben' | 'carl', OfflineNode> {
  const list = foundedList(['anna', 'ben'], ['carl', 'eve/laptop', 'eve/desk'])
  const nodeOf = (name: string): OfflineNode => new OfflineNode(name, copyOf(list))
  return { anna: nodeOf('anna'), ben: nodeOf('ben'), carl: nodeOf('carl') }
}

function meet(...nodes: OfflineNode[]): void {
  for (const node of [...nodes, ...nodes]) for (const other of nodes) node.hear(other)
}

const evesMachines = ({ list }: OfflineNode): string[] => [laptop, desk].filter((peer) => list.roll.members.has(peer))
const adminsOn = ({ list }: OfflineNode): string[] =>
  [...list.roll.members.values()].flatMap(({ name, isAdmin }) => (isAdmin ? [name] : [])).sort()

for (const removals of [
  ['eve', laptop],
  [laptop, 'eve'],
  ['eve', laptop, 'eve']
])
  test(`a machine that was removed by its ID returns only by its ID: ${removals.join(', ').replace(laptop, 'ID')}`, async (t) => {
    const { anna } = lab()
    for (const who of removals) await anna.admin.remove(who)
    await anna.admin.restore('eve')
    await t.throwsAsync(anna.admin.restore('eve'), { message: /only by its ID.*swarm network remove PEER --undo/ })
    t.deepEqual(evesMachines(anna), [desk])
    await anna.admin.restore(laptop)
    t.deepEqual(evesMachines(anna), [laptop, desk])
  })

test('undoing the removal of an invitation brings back no machine that was removed before', async (t) => {
  const { anna } = lab()
  await anna.admin.remove('eve')
  invite(anna.list, anna.self, keyOf('invitation').peer, 'eve')
  await anna.admin.remove('eve')
  await t.throwsAsync(anna.admin.restore('eve'), { message: /only by its ID/ })
})

test('a repeated removal beats an undo that this node has not heard of', async (t) => {
  const { anna, ben } = lab()
  await anna.admin.remove('eve')
  ben.hear(anna)
  await anna.admin.restore('eve')
  t.like(await ben.admin.remove('eve'), { machines: [], invitations: 0 })
  meet(anna, ben)
  t.deepEqual(evesMachines(anna), [])
})

test('undoing a removal fails if another one still holds', async (t) => {
  const { anna, ben } = lab()
  await anna.admin.remove('eve')
  ben.hear(anna)
  await anna.admin.remove(laptop)
  ben.neighbor = anna
  await t.throwsAsync(ben.admin.restore('eve'), { message: /eve is still removed/ })
})

test('a slow clock changes neither what can be undone, nor the order of the audit', async (t) => {
  const { anna, ben } = lab()
  await anna.admin.remove('carl')
  ben.hear(anna)
  ben.clock = NOW - 2 * HOUR_MS
  await ben.admin.restore('carl')
  await ben.admin.remove('carl')
  anna.hear(ben)
  await anna.admin.restore('carl')
  const audit = anna.admin.decisions().map(({ byName, action }) => `${byName} ${action}`)
  t.deepEqual(audit.slice(-4), ['anna removed', 'ben admitted', 'ben removed', 'anna admitted'])
})

test('changes of the admins that were made apart all hold', async (t) => {
  const { anna, carl } = lab()
  await carl.admin.changeAdmins({ who: 'ben', isAdmin: false, recoveryKey })
  await anna.admin.changeAdmins({ who: 'carl', isAdmin: true, recoveryKey })
  meet(anna, carl)
  for (const node of [anna, carl]) t.deepEqual(adminsOn(node), ['anna', 'carl'])
})

test('dropping an admin beats an appointment that this node has not heard of', async (t) => {
  const { anna, ben } = lab()
  await anna.admin.changeAdmins({ who: 'carl', isAdmin: true, recoveryKey })
  t.like(await ben.admin.changeAdmins({ who: 'carl', isAdmin: false, recoveryKey }), { machines: [] })
  meet(anna, ben)
  t.deepEqual(adminsOn(anna), ['anna', 'ben'])
})

test('if two admins are dropped apart and none is left, the recovery key appoints another', async (t) => {
  const { anna, ben } = lab()
  await anna.admin.changeAdmins({ who: 'ben', isAdmin: false, recoveryKey })
  await ben.admin.changeAdmins({ who: 'anna', isAdmin: false, recoveryKey })
  meet(anna, ben)
  await t.throwsAsync(ben.admin.remove('eve'), { message: /no admin of lab; appoint it with the recovery key/ })
  await ben.admin.changeAdmins({ who: 'ben', isAdmin: true, recoveryKey })
  t.deepEqual(adminsOn(ben), ['ben'])
  t.is(ben.list.roll.members.size, 5)
})

test('dropping an admin keeps the admissions and removals that this node had missed', async (t) => {
  const { anna, carl } = lab()
  admit(anna.list, anna.self, keyOf('dora').peer, 'dora')
  await anna.admin.remove('eve')
  carl.neighbor = anna
  await carl.admin.changeAdmins({ who: 'anna', isAdmin: false, recoveryKey })
  t.deepEqual([...anna.list.roll.members.values()].map(({ name }) => name).sort(), ['anna', 'ben', 'carl', 'dora'])
})

test("a dropped admin's removal holds if another admin had it, and can still be undone", async (t) => {
  const { anna, ben, carl } = lab()
  await anna.admin.remove('eve')
  ben.hear(anna)
  await carl.admin.changeAdmins({ who: 'anna', isAdmin: false, recoveryKey })
  meet(anna, ben, carl)
  t.deepEqual(evesMachines(carl), [])
  await ben.admin.restore('eve')
  t.deepEqual(evesMachines(ben), [laptop, desk])
})

test("a dropped admin's removal also holds for a machine that was never a member", async (t) => {
  const { anna, ben, carl } = lab()
  const { peer } = keyOf('a machine with a join token')
  await anna.admin.remove(peer)
  ben.hear(anna)
  await carl.admin.changeAdmins({ who: 'anna', isAdmin: false, recoveryKey })
  meet(anna, ben, carl)
  t.is(carl.list.roll.removalsAgainst(peer).length, 1)
})

test('a node asks another member about an unknown name, or says that its list may be outdated', async (t) => {
  const { anna, ben } = lab()
  const { peer } = keyOf('dora')
  admit(ben.list, ben.self, peer, 'dora')
  const message = /no member is named dora in this node's list, which may be outdated/
  await t.throwsAsync(anna.admin.remove('dora'), { message })
  await t.throwsAsync(anna.admin.restore('dora'), { message })
  await t.throwsAsync(anna.admin.changeAdmins({ who: 'dora', isAdmin: false, recoveryKey }), { message })
  anna.neighbor = ben
  t.like(await anna.admin.remove('dora'), { machines: [{ peer }] })
  await t.throwsAsync(anna.admin.remove('dorra'), { message: /^no member is named dorra; / })
})

test("a dropped admin's decisions can be discarded later", async (t) => {
  const { anna, ben } = lab()
  await ben.admin.remove('eve')
  anna.hear(ben)
  await anna.admin.changeAdmins({ who: 'ben', isAdmin: false, recoveryKey })
  await anna.admin.changeAdmins({ who: 'ben', isAdmin: false, recoveryKey, discardSince: NOW })
  t.deepEqual(evesMachines(anna), [laptop, desk])
})

test("a thief's machine is discarded even if it has the name of the stolen admin", async (t) => {
  const { anna, ben } = lab()
  const { peer } = keyOf('thief')
  admit(ben.list, ben.self, peer, 'ben')
  anna.hear(ben)
  const drop = { who: 'ben', isAdmin: false, recoveryKey, discardSince: NOW }
  t.like(await anna.admin.changeAdmins(drop), { leaving: [{ peer }] })
})
