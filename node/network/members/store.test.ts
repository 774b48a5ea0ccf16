/** Two members.json that 0.8.0 wrote. In the later one, the recovery key has dropped Ben and discarded an admission. */
import { readFileSync, writeFileSync } from 'node:fs'
import test, { type ExecutionContext } from 'ava'
import { NOW, publish, remove } from '../../../protocol/network/members/_lab.ts'
import { draftAppoint } from '../../../protocol/network/members/drafts.ts'
import { MemberList } from '../../../protocol/network/members/list.ts'
import { scratch } from '../maintainers/_files.ts'
import { createVerify } from '../p2p/identity.ts'
import { idOfRecoveryKey, keyOfSeed, networkKeysOf } from './keys.ts'
import { loadMemberList, memberListsFile, saveMemberList } from './store.ts'

const FILES = JSON.parse(readFileSync(new URL('_golden/lists-0.8.0.json', import.meta.url), 'utf8')) as Record<
  'earlier' | 'later',
  string
>
const keyOf = (label: string) => keyOfSeed(Buffer.from(label))
const recoveryKey = keyOf('recovery key')
const keys = networkKeysOf(idOfRecoveryKey(recoveryKey), createVerify())

function open(t: ExecutionContext, file: keyof typeof FILES): { dir: string; list: MemberList } {
  const dir = scratch(t)
  writeFileSync(memberListsFile(dir), FILES[file])
  return { dir, list: loadMemberList(dir, keys) }
}

/** Admins have a star. */
function membersOf({ roll }: MemberList): string {
  const names = [...roll.members.values()].map(({ name, isAdmin }) => (isAdmin ? `${name}*` : name))
  return names.sort().join(' ')
}

for (const [file, members] of [
  ['earlier', 'anna* ben* carl* dorothea eve thief'],
  ['later', 'anna* ben carl* dorothea eve']
] as const)
  test(`the ${file} list of 0.8.0 opens whole, with the same members and valid signatures`, (t) => {
    const { dir, list } = open(t, file)
    t.is(membersOf(list), members)
    t.false(list.roll.members.has(keyOf('laptop').peer))
    const { records } = list.share(true)
    t.is(new MemberList(keys).merge(records).length, records.length)
    saveMemberList(dir, list)
    t.is(readFileSync(memberListsFile(dir), 'utf8'), FILES[file])
  })

test('a change of the admins by 0.8.0 merges with decisions on a node that had missed it', (t) => {
  const { list: earlier } = open(t, 'earlier')
  const { list: later } = open(t, 'later')
  publish(earlier, recoveryKey, draftAppoint(earlier, { key: keyOf('dora').peer, madeAt: NOW }))
  remove(earlier, keyOf('carl'), 'eve')
  later.merge(earlier.share(true).records)
  earlier.merge(later.share(true).records)
  for (const list of [earlier, later]) t.is(membersOf(list), 'anna* ben carl* dorothea*')
})
