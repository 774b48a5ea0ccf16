import { join } from 'node:path'
import test from 'ava'
import type { SignedRecord } from '../../../protocol/network/members/records.ts'
import { Roll } from '../../../protocol/network/members/roll.ts'
import { allowedEntry } from '../../core/offering/allowed.ts'
import { stricterOf } from '../../core/text/only.ts'
import { scratch } from '../../files/data/_sets.ts'
import { People } from './people.ts'

/** @param persons the person of each machine */
function networkOf(id: string, persons: Record<string, string>) {
  const common = {
    kind: 'admit' as const,
    by: 'admin',
    madeAt: 0,
    version: 1,
    appointment: '',
    sequence: 1,
    invitation: '',
    overrides: []
  }
  const records = Object.entries(persons).map(
    ([key, name]): SignedRecord => ({ id: key, bytes: new Uint8Array(), body: { ...common, key, name } })
  )
  return { id, roll: new Roll(records) }
}

function open(dir: string, managed?: ReturnType<typeof networkOf>): People {
  return new People({ file: join(dir, 'people.json'), now: () => 0, onChange: () => {}, ...(managed && { managed }) })
}

test("a member's ban covers her later machines, until it is lifted", async (t) => {
  const lab = networkOf('aaaaaaaa00', { me: 'olga', a1: 'anna', b: 'ben' })
  const people = open(await scratch(t), lab)
  t.like(people.ban('Member:Anna', 'me'), { name: 'member:anna', peers: ['a1'] })
  lab.roll = networkOf(lab.id, { me: 'olga', a1: 'anna', a2: 'anna', b: 'ben' }).roll
  t.deepEqual(people.banned, ['a1', 'a2'])
  t.throws(() => people.unban('anna'), { message: /banned: member:anna/ })
  people.unban('member:anna')
  t.deepEqual(people.banned, [])
})

test("a friend's ban covers her machines as a member only if she was one then", async (t) => {
  const lab = networkOf('aaaaaaaa00', { me: 'olga', a1: 'anna', b1: 'ben' })
  const people = open(await scratch(t), lab)
  people.befriend('anna', { peer: 'a1', addrs: [] })
  people.befriend('ben', { peer: 'b1', addrs: [] })
  people.ban('anna', 'me', { member: 'member:anna' })
  people.ban('ben', 'me')
  lab.roll = networkOf(lab.id, { me: 'olga', a1: 'anna', a2: 'anna', b1: 'ben', b2: 'ben' }).roll
  t.deepEqual(people.banned, ['a1', 'a2', 'b1'])
  people.unban('member:anna')
  t.deepEqual(people.banned, ['b1'])
})

test('a ban that means nobody, or oneself, is refused with advice', async (t) => {
  const dir = await scratch(t)
  const people = open(dir, networkOf('aaaaaaaa00', { me: 'olga', a1: 'anna' }))
  t.throws(() => people.ban('member:ana', 'me'), { message: /no member is named ana/ })
  t.throws(() => people.ban('member:olga', 'me'), { code: 'ERR_PERSON_OWN' })
  t.throws(() => open(dir).ban('member:anna', 'me'), { message: /needs a managed network/ })
  t.deepEqual(people.view.bans, [])
})

test('a name that was used in one network never means its namesake in another', async (t) => {
  const dir = await scratch(t)
  const first = networkOf('aaaaaaaa00', { a: 'anna', b: 'ben' })
  open(dir, first).acceptMember('member:anna')

  const moved = open(dir, networkOf('bbbbbbbb00', { x: 'anna', y: 'ben' }))
  t.deepEqual(moved.signedNames?.current, { x: 'member:anna@bbbbbbbb', y: 'member:ben' })
  t.throws(() => moved.acceptMember('member:anna'), { message: /another network; .* use member:anna@bbbbbbbb$/ })
  t.deepEqual(moved.acceptMember('member:anna@bbbbbbbb'), ['x'])

  t.deepEqual(open(dir, first).acceptMember('member:anna'), ['a'])
})

test('friends do not include members, and the stored --allow has no bare name', (t) => {
  t.is(stricterOf('member:anna', 'friends'), undefined)
  t.is(stricterOf('member:anna', 'anna'), undefined)
  t.is(stricterOf('friends,member:anna', 'Member:Anna'), 'Member:Anna')
  t.deepEqual(['Member:Anna', 'member:', 'anna'].map(allowedEntry), ['member:anna', undefined, undefined])
})
