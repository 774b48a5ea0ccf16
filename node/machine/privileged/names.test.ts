import test from 'ava'
import { encodeEnvironment } from './sandbox/child.ts'
import { FIRST_UID, namesOf, UID_COUNT, uidOf } from './names.ts'

test('names derive from owner and job, fit the limits of Linux, and contain nothing that a tool could misread', (t) => {
  const names = namesOf('ab12', '0123456789', '/var/lib/swarm')
  t.true(names.link.length <= 15)
  t.is(names.namespace, 'swarm-ab12-0123456789')
  t.is(names.cgroup, 'swarm-ab12/0123456789')
  t.is(names.folder, '/var/lib/swarm/jobs/0123456789')
  for (const name of ['', '012345678', '012345678G', '../../..', '0123456789\n']) {
    t.throws(() => namesOf('ab12', name, '/'), { code: 'bad-argument' }, name)
  }
  for (const owner of ['', 'A', 'a-b', 'a/b', 'a'.repeat(17)]) {
    t.throws(() => namesOf(owner, '0123456789', '/'), { code: 'bad-argument' }, owner)
  }
})

test('a job always gets the same uid, unless another job of the node has it', (t) => {
  const uid = uidOf('ab12', '0123456789', new Set())
  t.is(uid, uidOf('ab12', '0123456789', new Set()))
  t.not(uid, uidOf('ab13', '0123456789', new Set()))
  t.true(uid >= FIRST_UID && uid < FIRST_UID + UID_COUNT)
  t.is(uidOf('ab12', '0123456789', new Set([uid])), uid === FIRST_UID + UID_COUNT - 1 ? FIRST_UID : uid + 1)
})

test('an environment is passed on unchanged, and names that no program can get are refused', (t) => {
  t.is(encodeEnvironment({ A: `it's "$x"`, B: '' }), `A=it's "$x"\0B=\0`)
  t.is(encodeEnvironment({ 'my.var': '1', 'my-var': '2' }), 'my.var=1\0my-var=2\0')
  for (const name of ['', 'A=B', 'A\0B'])
    t.throws(() => encodeEnvironment({ [name]: '' }), { code: 'bad-argument' }, name)
  t.throws(() => encodeEnvironment({ A: '\0' }), { code: 'bad-argument' })
})
