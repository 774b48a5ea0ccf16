import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { PeopleErrorCode } from './errors.ts'
import { People } from './people.ts'

const [ANNAS, ANNAS_LAPTOP, BENS] = ['Anna', 'AnnasLaptop', 'Ben'].map((name) => `12D3KooW${name.padEnd(44, 'x')}`)
const SELF = `12D3KooW${'Se1f'.padEnd(44, 'x')}`
const at = (peer = '') => ({ peer, addrs: ['/ip4/192.0.2.1/tcp/4001'] })

function household(t: ExecutionContext) {
  const dir = mkdtempSync(join(tmpdir(), 'swarm-people-'))
  t.teardown(() => rmSync(dir, { recursive: true }))
  const file = join(dir, 'people.json')
  let nowAt = 1000
  const open = () => new People({ file, now: () => nowAt, onChange: () => {} })
  return { dir, file, open, wait: (ms: number) => void (nowAt += ms) }
}

test('an invitation lets one machine in, which becomes that of the friend, also after a restart', (t) => {
  const { open } = household(t)
  const people = open()
  const key = people.invite('anna', 5000)
  t.like(people.view, { invitations: [{ name: 'anna' }] })
  t.is(people.admit('AAAAAAAAAAAAAAAA', at(BENS)), undefined)
  t.like(people.admit(key, at(ANNAS)), { name: 'anna', machines: [{ peer: ANNAS }] })
  t.is(people.admit(key, at(BENS)), undefined, 'a second machine')
  t.truthy(people.admit(key, at(ANNAS)), 'the same one again, whose answer was lost')
  const later = open()
  t.deepEqual(later.friendly, [ANNAS])
  t.deepEqual(later.view.invitations, [])
})

test('an invitation ends by itself', (t) => {
  const { open, wait } = household(t)
  const people = open()
  const key = people.invite('anna', 5000)
  wait(4000)
  t.is(people.admit(key, at(ANNAS)), undefined)
  t.deepEqual(people.view.invitations, [])
})

test('a ban covers all machines of a friend, those that come later too, and withdraws open invitations', (t) => {
  const { open } = household(t)
  const people = open()
  people.befriend('anna', at(ANNAS))
  const key = people.invite('Anna', 5000)
  t.like(people.ban(ANNAS ?? '', SELF), { name: 'anna', peers: [ANNAS] })
  t.is(people.admit(key, at(ANNAS_LAPTOP)), undefined)
  people.befriend('ANNA', at(ANNAS_LAPTOP))
  t.deepEqual(open().banned.sort(), [ANNAS, ANNAS_LAPTOP].sort())
  t.throws(() => people.invite('Anna', 5000), { code: PeopleErrorCode.banned, message: /swarm unban anna/ })
  people.remove('anna')
  t.deepEqual(people.banned.sort(), [ANNAS, ANNAS_LAPTOP].sort(), 'who is no friend any more stays banned')
  people.befriend('anna', at(ANNAS))
  people.befriend('anna', at(ANNAS_LAPTOP))
  people.unban('anna')
  t.deepEqual(people.banned, [])
  t.is(people.friendly.length, 2)
})

test('a stranger can be banned by peer id, and this node not', (t) => {
  const people = household(t).open()
  t.like(people.ban(BENS ?? '', SELF), { name: BENS })
  t.deepEqual(people.banned, [BENS])
  t.throws(() => people.ban(SELF, SELF), { code: PeopleErrorCode.own })
  t.throws(() => people.ban('nobody', SELF), { code: PeopleErrorCode.unknown, message: /swarm invite NAME/ })
})

test('an open invitation can be taken back, by removing or banning who was invited', (t) => {
  const people = household(t).open()
  const key = people.invite('anna', 5000)
  people.remove('ANNA')
  t.is(people.admit(key, at(ANNAS)), undefined)
  const other = people.invite('ben', 5000)
  people.ban('ben', SELF)
  t.is(people.admit(other, at(BENS)), undefined)
})

test("withdrawing ends a person's unused invitations, and nothing else", (t) => {
  const { open } = household(t)
  const people = open()
  const used = people.invite('anna', 5000)
  people.admit(used, at(ANNAS))
  const unused = people.invite('anna', 5000)
  people.invite('ben', 5000)
  t.like(people.withdraw('ANNA'), [{ name: 'anna' }])
  const later = open()
  t.is(later.admit(unused, at(ANNAS_LAPTOP)), undefined)
  t.like(later.view, { friends: [{ name: 'anna' }], invitations: [{ name: 'ben' }] })
  t.truthy(later.admit(used, at(ANNAS)), 'a machine whose answer was lost may still ask again')
  t.throws(() => later.withdraw('anna'), { code: PeopleErrorCode.unknown })
})

test('a machine belongs to the person who was named last', (t) => {
  const people = household(t).open()
  people.befriend('anna', at(ANNAS))
  people.befriend('ben', at(ANNAS))
  t.deepEqual(
    people.view.friends.map(({ name }) => name),
    ['ben']
  )
})

test('a damaged list is no empty one, and what cannot be saved is not true', (t) => {
  const { dir, file, open } = household(t)
  const people = open()
  people.ban(BENS ?? '', SELF)
  writeFileSync(file, '{"friends": [')
  t.throws(open, { code: 'ERR_PEOPLE_DAMAGED', message: /restore it from its last good copy/ })
  rmSync(dir, { recursive: true })
  t.throws(() => people.unban(BENS ?? ''), { code: PeopleErrorCode.unsaved })
  t.deepEqual(people.banned, [BENS])
  writeFileSync(dir, '')
})
