import { hash } from 'node:crypto'
import { readdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import test from 'ava'
import { DAY_MS, fileOf, FIVE, maintainer, MADE_AT } from '../../../protocol/network/_maintainers.ts'
import { encodeExclusions } from '../../../protocol/network/file-exclusions.ts'
import { filesIn, scratch, version } from './_files.ts'

test('versions that came later are there again after a restart, also if one of them is damaged', (t) => {
  const folder = scratch(t)
  t.is(filesIn(folder).take([version(3), version(2), version(4)]), undefined)
  t.is(filesIn(folder).newest.version, 4)
  writeFileSync(join(folder, 'open-3.network'), 'junk')
  t.is(filesIn(folder).newest.version, 2)
})

test('what is refused is neither kept nor told, and the reason is for people', (t) => {
  const folder = scratch(t)
  const files = filesIn(folder)
  files.onChange(() => t.fail('nothing has changed'))
  t.regex(
    files.take([version(2, {}, FIVE.slice(0, 2))]) ?? '',
    /2 so far, and 3 of the 5 maintainers of version 1 have/
  )
  t.regex(files.take([version(3)]) ?? '', /version 2 has to come first/)
  t.is(files.newest.version, 1)
  t.deepEqual(readdirSync(folder), [])
})

test('a newer version in the package or the settings counts, and what was kept leads on from there', (t) => {
  const folder = scratch(t)
  filesIn(folder).take([version(2), version(3), version(4)])
  t.is(filesIn(folder, { trusted: version(3) }).newest.version, 4)
  // People have begun anew with other maintainers. What the old ones had signed does not count any more.
  const others = [21, 22, 23].map(maintainer)
  const trusted = version(3, { keepers: others.map(({ peer }) => peer), threshold: 2 }, others)
  t.is(filesIn(folder, { trusted }).newest.version, 3)
})

test('exclusions hold once their list has come, and end with their time', (t) => {
  const peer = maintainer(60).peer
  const list = encodeExclusions([{ peer, why: 'junk', untilMs: MADE_AT + 30 * DAY_MS }])
  const folder = scratch(t)
  let wallMs = MADE_AT
  const files = filesIn(folder, { wallMs: () => wallMs })
  files.take([version(2, { exclusions: hash('sha256', list, 'buffer') })])
  t.true(files.needsList)
  t.false(files.isExcluded(peer))
  t.false(files.takeList(encodeExclusions([{ peer: maintainer(61).peer, why: 'junk', untilMs: MADE_AT }])))
  t.true(files.takeList(list))
  t.true(files.isExcluded(peer))
  t.true(filesIn(folder, { wallMs: () => wallMs }).isExcluded(peer), 'also after a restart')
  wallMs += 31 * DAY_MS
  t.false(files.isExcluded(peer))
})

test('an expired file goes on working', (t) => {
  const wallMs = (): number => MADE_AT + 4000 * DAY_MS
  const files = filesIn(scratch(t), { wallMs })
  t.true(files.newest.endsAt < wallMs())
  t.is(files.take([version(2)]), undefined)
  t.deepEqual(files.newest, fileOf({ version: 2 }))
})
