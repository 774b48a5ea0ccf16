import test from 'ava'
import {
  admit,
  copyOf,
  deliver,
  dismiss,
  invite,
  KEYS,
  keyOf,
  keysOf,
  listWith,
  NOW,
  publish,
  RECOVERY_KEY,
  remove
} from './_lab.ts'
import { draftAdmit, draftAppoint, draftCharter, draftDismiss, draftLimit } from './drafts.ts'
import { MemberList } from './list.ts'
import { type Limit, type SignedRecord, type Signer, signRecord } from './records.ts'

const anna = keyOf('anna')
const ben = keyOf('ben')
const carl = keyOf('carl')

const membersOf = (list: MemberList): string[] => [...list.roll.members.keys()].sort()

test('a removal beats a concurrent admission and invitation, even of a machine that its admin never saw', (t) => {
  const annas = listWith(anna, ben)
  admit(annas, anna, keyOf('laptop').peer, 'eve')
  const bens = copyOf(annas)
  remove(annas, anna, 'eve', [keyOf('laptop').peer])
  admit(bens, ben, keyOf('desk').peer, 'eve')
  invite(bens, ben, keyOf('invitation').peer, 'eve')
  deliver(annas, bens)
  deliver(bens, annas)
  for (const { roll } of [annas, bens]) t.deepEqual([...roll.machinesOf('eve'), ...roll.openInvites(NOW)], [])

  admit(bens, ben, keyOf('phone').peer, 'eve')
  deliver(bens, annas)
  t.like(annas.roll.machinesOf('eve'), [{ peer: keyOf('phone').peer }])
  t.is(annas.roll.machinesOf('eve').length, 1, 'a later admission brings back no other machine')
})

test('of two charters with one version, all nodes choose the same', (t) => {
  const one = listWith(ben)
  const other = listWith(carl)
  const original = copyOf(one)
  deliver(other, one)
  deliver(original, other)
  t.deepEqual(membersOf(one), membersOf(other))
  t.is(membersOf(one).length, 1)
})

test('admins cannot remove or appoint each other, and members sign nothing', (t) => {
  const list = listWith(anna, ben)
  admit(list, anna, carl.peer, 'carl')
  remove(list, anna, '', [ben.peer])
  publish(list, anna, { ...draftCharter([anna.peer], NOW), version: 2 })
  publish(list, anna, draftDismiss(list, { key: ben.peer, madeAt: NOW }))
  publish(list, anna, draftAppoint(list, { key: carl.peer, madeAt: NOW }))
  admit(list, carl, keyOf('eve').peer, 'eve')
  remove(list, carl, 'carl')
  t.deepEqual(membersOf(list), [anna.peer, ben.peer, carl.peer].sort())
})

test("a record with another's signature, or for another network, is ignored", (t) => {
  const list = listWith(anna)
  const draft = draftAdmit(list, anna.peer, { key: ben.peer, name: 'ben', invitation: '', madeAt: NOW })
  const charter = { ...draftCharter([ben.peer], NOW), version: 2 }
  const records = [
    signRecord(draft, { peer: anna.peer, sign: ben.sign }, KEYS),
    signRecord(draft, anna, keysOf(keyOf('another recovery key'))),
    signRecord(draftAppoint(list, { key: ben.peer, madeAt: NOW }), { peer: RECOVERY_KEY.peer, sign: ben.sign }, KEYS),
    signRecord(charter, { peer: RECOVERY_KEY.peer, sign: ben.sign }, KEYS)
  ]
  t.deepEqual(list.merge(records), [])
  t.is(list.merge([signRecord(draft, anna, KEYS)]).length, 1, 'the forgery does not block the real record')
})

test('the latest limit counts in any order of delivery, and stays when its admin is dismissed', (t) => {
  const limit = (list: MemberList, admin: Signer, name: string, value: Limit['value']): SignedRecord =>
    publish(list, admin, draftLimit(list, admin.peer, { rule: 'gpus', name, value, madeAt: NOW }))
  const annas = listWith(anna, ben)
  limit(annas, anna, '', 2)
  limit(annas, anna, 'eve', 4)
  const bens = copyOf(annas)
  limit(annas, anna, 'carl', 1)
  limit(bens, ben, 'carl', 8)
  limit(bens, ben, 'eve', 'default')
  const bensLast = limit(bens, ben, '', 3)
  limit(bens, carl, '', 'none')
  deliver(annas, bens)
  deliver(bens, annas)
  t.deepEqual(annas.roll.limits, bens.roll.limits)
  t.deepEqual([annas.roll.limits.gpus, ...annas.roll.limits.exceptions.keys()], [3, 'carl'])

  dismiss(bens, ben)
  t.deepEqual(bens.roll.limits, annas.roll.limits)
  dismiss(annas, ben, ({ id }) => id === bensLast.id)
  t.is(annas.roll.limits.gpus, 2)
  const guests = new MemberList(KEYS)
  deliver(annas, guests, false)
  t.deepEqual(guests.roll.limits, annas.roll.limits, "a join token's machine applies them too")
})
