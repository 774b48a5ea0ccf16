/** An admin's node that has missed records, and gets them only when it contacts another member. */
import test from 'ava'
import { admit, copyOf, deliver, keyOf, KEYS, NOW, publish, remove } from '../../../protocol/network/members/_lab.ts'
import { draftCharter } from '../../../protocol/network/members/drafts.ts'
import { MemberList } from '../../../protocol/network/members/list.ts'
import type { Draft, RecordBody, SignedRecord } from '../../../protocol/network/members/records.ts'
import { idOfRecoveryKey } from '../../network/members/keys.ts'
import { createVerify } from '../../network/p2p/identity.ts'
import { MemberAdmin, type MemberAdminOptions } from './admin.ts'
import { newRecoveryKey, readRecoveryKey } from './recovery-key.ts'

const anna = keyOf('anna')
const ben = keyOf('ben')
const dora = keyOf('dora')
const eve = keyOf('eve')
const recoveryKey = newRecoveryKey()
const key = readRecoveryKey(recoveryKey)

function lab(): MemberList {
  const verifyReal = createVerify()
  const list = new MemberList({
    ...KEYS,
    id: idOfRecoveryKey(key),
    verify: (...args) => KEYS.verify(...args) || verifyReal(...args)
  })
  publish(list, key, draftCharter(list, { admins: [anna.peer, ben.peer], madeAt: NOW }))
  for (const [name, { peer }] of Object.entries({ anna, ben, eve })) admit(list, anna, peer, name)
  return list
}

function bensNode(list: MemberList, others: MemberList): MemberAdmin {
  const gate = {
    list,
    add: (records: SignedRecord[]) => list.merge(records),
    async sync() {
      deliver(list, others)
      deliver(others, list)
      return 'confirmed'
    }
  }
  const managed = {
    gateOfMember: () => gate,
    gateWithCharter: () => gate,
    publish: (...drafts: Array<Draft<RecordBody>>) => drafts.map((draft) => publish(list, ben, draft))
  }
  const p2p = { self: ben.peer, connect: async () => {} }
  return new MemberAdmin({
    network: 'lab',
    managed,
    p2p,
    machines: { nameOf: () => '' },
    now: () => NOW
  } as unknown as MemberAdminOptions)
}

test('dropping an admin keeps the admissions and removals that this node had missed', async (t) => {
  const others = lab()
  const admin = bensNode(copyOf(others), others)
  admit(others, anna, dora.peer, 'dora')
  remove(others, anna, 'eve')
  await admin.changeAdmins({ who: 'anna', isAdmin: false, recoveryKey })
  t.deepEqual([...others.roll.members.values()].map(({ name }) => name).sort(), ['anna', 'ben', 'dora'])
})

test('a removal fails if it has no effect, and works when it is repeated', async (t) => {
  const others = lab()
  remove(others, anna, 'eve')
  const admin = bensNode(copyOf(others), others)
  admit(others, anna, eve.peer, 'eve')
  await t.throwsAsync(admin.remove('eve'), { message: /eve is not removed.*repeat the command/ })
  await admin.remove('eve')
  t.false(others.roll.members.has(eve.peer))
})

test('undoing a removal fails if another one still holds', async (t) => {
  const others = lab()
  remove(others, anna, 'eve')
  const admin = bensNode(copyOf(others), others)
  remove(others, anna, '', [eve.peer])
  await t.throwsAsync(admin.restore('eve'), { message: /eve is still removed/ })
})
