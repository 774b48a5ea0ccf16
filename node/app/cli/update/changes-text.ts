/** Summarizes the new entries of a changelog in a few lines, so that the most important one cannot scroll away. */
import { cut, wrapped } from '../../format/table.ts'
import { plain } from '../../format/text.ts'
import { count } from '../../format/units.ts'
import type { Sink } from '../../terminal/output.ts'
import { type Change, isNotice, isStep, SECURITY_SECTION, STEPS_SECTION } from './changes.ts'

const MAX_LINES = 10

/**
 * Prints all entries if they fit, and otherwise the beginnings of the most important ones.
 * @param changelogCommand a shell command that prints the whole changelog
 */
export function printChanges(sink: Sink, changes: readonly Change[], changelogCommand: string): void {
  const sections = Map.groupBy(
    changes.toSorted((a, b) => rankOf(a) - rankOf(b)),
    ({ section }) => sink.colors.bold(plain(section || 'Changes'))
  )
  const whole = [...sections].flatMap(([heading, entries]) => [
    heading,
    ...entries.flatMap((entry) => `- ${wrapped(textOf(entry), sink.width - 2).replaceAll('\n', '\n  ')}`.split('\n'))
  ])
  if (whole.length <= MAX_LINES) {
    for (const line of whole) sink.line(line)
    return
  }
  const footer = [cut(`Read all ${totalsOf(changes)}:`, sink.width), `  ${changelogCommand}`]
  const lines: string[] = []
  for (const [heading, entries] of sections) {
    const room = MAX_LINES - footer.length - lines.length - 1
    if (room < 1) break
    lines.push(cut(heading, sink.width), ...entries.slice(0, room).map((each) => cut(`- ${textOf(each)}`, sink.width)))
  }
  for (const line of [...lines, ...footer]) sink.line(line)
}

/** The steps for everybody come first, then those for a group, then the security fixes. */
function rankOf(change: Change): number {
  if (change.section === STEPS_SECTION) return 0
  if (isStep(change)) return 1
  return change.section === SECURITY_SECTION ? 2 : 3
}

function textOf({ text }: Change): string {
  return plain(text).replaceAll(/(?<=^| )\*\*(.+?)\*\*/g, '$1')
}

/** Like `60 steps, 1 security fix and 12 other changes`. */
function totalsOf(changes: readonly Change[]): string {
  const steps = changes.filter(isStep).length
  const notices = changes.filter(isNotice).length
  const totals = [
    [steps, 'step', 'steps'],
    [notices - steps, 'security fix', 'security fixes'],
    [changes.length - notices, notices > 0 ? 'other change' : 'change', notices > 0 ? 'other changes' : 'changes']
  ] as const
  const parts = totals.filter(([total]) => total > 0).map(([total, one, many]) => count(total, one, many))
  return new Intl.ListFormat('en-GB').format(parts)
}
