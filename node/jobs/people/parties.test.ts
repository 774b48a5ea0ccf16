import test from 'ava'
import { createIdentity } from '../../network/p2p/identity.ts'
import { safeName } from './member-names.ts'
import { type KnownNames, Parties } from './parties.ts'

const [A = '', B = '', C = ''] = Array.from({ length: 3 }, () => createIdentity().peer)

function partiesOf({ claims = {}, ...known }: Partial<KnownNames> & { claims?: Record<string, string> }): Parties {
  return new Parties({ friends: {}, removed: [], claimed: new Map(Object.entries(claims)), ...known })
}

test('a member is found by its name, with or without the mark, and by its peer ID', (t) => {
  const parties = partiesOf({ claims: { [A]: 'Anna' } })
  const anna = { name: `"Anna" (unverified, …${A.slice(-8)})`, peers: [A] }
  for (const who of ['anna', anna.name, A]) t.deepEqual(parties.find(who), anna)
  t.deepEqual(parties.of(B), { name: B, peers: [B] })
  t.throws(() => parties.find('ben'), { message: /no friend or member is named ben/ })
})

test('two members with one name stay apart, and the name is refused with both choices', (t) => {
  const parties = partiesOf({ claims: { [A]: 'anna', [B]: 'ANNA' } })
  t.not(parties.of(A).name.toLowerCase(), parties.of(B).name.toLowerCase())
  t.throws(() => parties.find('anna'), { message: new RegExp(`ambiguous.*${A}, ${B}`) })
})

test("a signed name replaces a claimed one, and a friend's name wins", (t) => {
  const known = { removed: [], signed: { [A]: 'member:anna', [B]: 'member:anna' }, claimed: new Map([[A, 'laptop']]) }
  const parties = new Parties({ ...known, friends: {} })
  for (const who of ['member:anna', 'Anna']) t.deepEqual(parties.find(who), { name: 'member:anna', peers: [A, B] })
  const withFriend = new Parties({ ...known, friends: { [A]: 'anna' } })
  t.deepEqual(withFriend.find('anna'), { name: 'anna', peers: [A] })
  t.deepEqual(withFriend.of(B), { name: 'member:anna', peers: [B] })
})

test("nobody can claim a friend's name, or a removed friend's", (t) => {
  for (const known of [{ friends: { [A]: 'anna' } }, { removed: [{ name: 'Anna', peers: [A] }] }]) {
    const parties = partiesOf({ ...known, claims: { [A]: 'laptop', [B]: safeName('ＡＮ\u200dNA') } })
    t.deepEqual(parties.find('anna'), { name: 'anna', peers: [A] })
    t.is(parties.of(B).name, B)
  }
})

test("a new friend does not get a removed namesake's debt", (t) => {
  const parties = partiesOf({ friends: { [A]: 'anna' }, removed: [{ name: 'anna', peers: [B, C] }] })
  t.deepEqual(parties.find('anna').peers, [A])
  t.regex(parties.of(C).name, /^anna \(removed, /)
  t.deepEqual(parties.find(parties.of(C).name).peers, [B, C])
})

test('a claimed name has only the characters of a friend’s', (t) => {
  const names = {
    '=cmd|"/c calc"!A1': 'cmd-c-calc-A1',
    '../../etc/passwd': 'etc-passwd',
    'a\u001b[2J\nb\u202e': 'a-2J-b',
    'anna" (friend)': 'anna-friend',
    'Jörg’s laptop': 'Jörg-s-laptop',
    ['x'.repeat(100)]: 'x'.repeat(32),
    '***': ''
  }
  for (const [claimed, safe] of Object.entries(names)) t.is(safeName(claimed), safe)
})

test('the shown end of a peer ID means that machine, and no member can take it as its name', (t) => {
  const end = B.slice(-8)
  for (const who of [end, `…${end}`]) t.deepEqual(partiesOf({}).find(who, [A, B, B]).peers, [B])
  t.deepEqual(partiesOf({ claims: { [B]: 'Ben' } }).find(end).peers, [B])
  t.deepEqual(partiesOf({ claims: { [A]: end } }).find(end, [B]).peers, [B])
})
