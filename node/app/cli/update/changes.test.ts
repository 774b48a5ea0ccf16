import { readFileSync } from 'node:fs'
import test from 'ava'
import { plainSink } from '../../terminal/output.ts'
import { newEntries } from './changes.ts'
import { printChanges } from './changes-text.ts'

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

/** What a user without any of these entries sees. */
function printed(changelog: string, width = 80): string[] {
  const lines: string[] = []
  const sink = { ...plainSink(() => {}), line: (text = '') => void lines.push(...text.split('\n')), width }
  printChanges(sink, newEntries('', changelog), 'cat CHANGELOG.md')
  return lines
}

test('a few entries are printed whole: the steps for everybody, those for a group, security fixes, the rest', (t) => {
  const changelog = `## 0.3.0
### Added
- Naps.
### Security
Update providers first.
### Before you update, if you nap
- Set an alarm.
### Before you update
- **Wake the node**, because it does not wake by itself.
## 0.2.0
### Before you update
- Back up.`
  t.deepEqual(printed(changelog, 60), [
    'Before you update',
    '- Wake the node, because it does not wake by itself.',
    '- Back up.',
    'Before you update, if you nap',
    '- Set an alarm.',
    'Security',
    '- Update providers first.',
    'Added',
    '- Naps.'
  ])
  t.deepEqual(printed(changelog, 45).slice(1, 3), ['- Wake the node, because it does not wake by', '  itself.'])
  t.deepEqual(printed(''), [])
})

test('of many entries, the first ones get a line each, and the last lines say where all of them are', (t) => {
  const changelog = `## 0.2.0
### Fixed
${'- A bug.\n'.repeat(20)}
### Security
- A hole.
### Before you update, if you nap
${'- Set an alarm.\n'.repeat(4)}
### Before you update
- Wake the node, because it does not wake by itself, not even in the morning.`
  t.deepEqual(printed(changelog, 60), [
    'Before you update',
    '- Wake the node, because it does not wake by itself, not ev…',
    'Before you update, if you nap',
    ...Array.from({ length: 4 }, () => '- Set an alarm.'),
    'Read all 5 steps, 1 security fix and 20 other changes:',
    '  cat CHANGELOG.md'
  ])
})

test('the whole changelog takes ten lines, also in a narrow terminal', (t) => {
  const changelog = readFileSync(new URL('../../../../CHANGELOG.md', import.meta.url), 'utf8')
  for (const width of [30, 80, 200]) {
    const lines = printed(changelog, width)
    t.true(lines.length <= 10 && lines.every((line) => line.length <= width), lines.join('\n'))
    t.is(lines.at(-1), '  cat CHANGELOG.md')
  }
})
