/** Prints the entries of a changelog under their headings. */
import { wrapped } from '../../format/table.ts'
import { plain } from '../../format/text.ts'
import type { Sink } from '../../terminal/output.ts'
import { type Change, isNotice, NOTICE_SECTIONS } from './changes.ts'

/** Prints the notices: the entries that the user should read before updating. */
export function printNotices(sink: Sink, changes: readonly Change[]): void {
  const notices = NOTICE_SECTIONS.flatMap((name) => changes.filter(({ section }) => section === name))
  for (const [heading, entries] of Map.groupBy(notices, ({ section, release }) => `${section}: ${release}`)) {
    printSection(sink, heading, entries)
    sink.line('')
  }
}

/** Prints the new version and all entries except the notices. */
export function printChanges(sink: Sink, from: string, to: string, changes: readonly Change[]): void {
  if (from === to) return sink.line(`swarm ${to} is the newest version here`)
  sink.line(`updated swarm ${from} → ${sink.colors.bold(to)}`)
  const headingOf = ({ section, release }: Change): string => (section === '' ? release : `${section}: ${release}`)
  const others = changes.filter((change) => !isNotice(change))
  for (const [heading, entries] of Map.groupBy(others, headingOf)) {
    sink.line('')
    printSection(sink, heading, entries)
  }
}

function printSection({ line, colors, width }: Sink, heading: string, entries: readonly Change[]): void {
  line(colors.bold(plain(heading)))
  for (const { text } of entries) line(`- ${wrapped(plain(text), width - 2).replaceAll('\n', '\n  ')}`)
}
