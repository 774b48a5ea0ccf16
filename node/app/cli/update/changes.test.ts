import test from 'ava'
import colors from 'picocolors'
import type { Sink } from '../../terminal/output.ts'
import { newEntries } from './changes.ts'
import { printChanges, printNotices } from './changes-text.ts'

const BEFORE = `# Changelog

- Not an entry of a release.

## Unreleased

- Jobs have names.

## 0.1.0 (2026-12-20)

- The first release.
`

test('entries that are new are listed by release, and those that moved to a release are not', (t) => {
  const after = BEFORE.replace(
    '## Unreleased\n',
    '## Unreleased\n\n- Nodes [rest](docs/rest.md) at night.\n\n## 0.2.0\n\n- `swarm nap`.'
  )
  t.deepEqual(newEntries(BEFORE, after), [
    { release: 'Unreleased', section: '', text: 'Nodes rest at night.' },
    { release: '0.2.0', section: '', text: '`swarm nap`.' }
  ])
  t.deepEqual(newEntries(after, after), [])
  t.deepEqual(newEntries('', BEFORE).length, 2)
})

test('a reworded entry is new only to those who lack its release', (t) => {
  const after = BEFORE.replace('- The first release.', '* The very first release.')
  t.deepEqual(newEntries(BEFORE, after), [])
  t.like(newEntries('', after)[1], { text: 'The very first release.' })
})

test('the notices of all new releases come first, and every entry once under its heading', (t) => {
  const changes = newEntries(
    '',
    `## 0.3.0
### Added
- Naps.
### Security
Update providers first.
### Before you update
- Wake the node.
## 0.2.0
- Loose.
### Before you update
- Back up.`
  )
  const lines: string[] = []
  const sink = { line: (text: string) => void lines.push(text), colors: colors.createColors(false), width: 80 } as Sink
  printNotices(sink, changes)
  printChanges(sink, '0.1.0', '0.3.0', changes)
  t.is(
    lines.join('\n'),
    `Before you update: 0.3.0
- Wake the node.

Before you update: 0.2.0
- Back up.

Security: 0.3.0
- Update providers first.

updated swarm 0.1.0 → 0.3.0

Added: 0.3.0
- Naps.

0.2.0
- Loose.`
  )
})
