/**
 * Borderless tables, which also read well in a pipe or a pager. To fit a terminal, long columns are wrapped or
 * truncated, and then less important ones are dropped.
 */
import { stripVTControlCharacters } from 'node:util'
import type { Sink } from '../terminal/output.ts'

/** `leaveOut`, `least` and `wraps` control how a column shrinks in a narrow terminal. */
export interface Column {
  head: string
  /** Aligns it to the right, as for numbers. */
  right?: boolean
  /** Allows dropping the column. Lower numbers are dropped first. */
  leaveOut?: number
  /** The minimum width to which the column may be truncated. */
  least?: number
  /** Allows word wrapping. */
  wraps?: boolean
}

/** A column that computes its cell from each row's item. */
export interface ColumnOf<Item> extends Column {
  cell: (item: Item, at: number) => string | number
}

/** Output that is not a terminal gets the whole table, for `grep` and files. */
export type TableSink = Pick<Sink, 'colors'> & Partial<Pick<Sink, 'isTerminal' | 'width'>>

const GAP = 2
/** The minimum width of a wrapped column. */
const LEAST_WRAPPED = 20

export function tableOf<Item>(sink: TableSink, items: readonly Item[], columns: ReadonlyArray<ColumnOf<Item>>): string {
  const rows = items.map((item, at) => columns.map(({ cell }) => String(cell(item, at))))
  return table(sink, columns, rows)
}

export function printTable<Item>(sink: Sink, items: readonly Item[], columns: ReadonlyArray<ColumnOf<Item>>): void {
  sink.line(tableOf(sink, items, columns))
}

/** A table with a bold header and two spaces between columns. */
export function table(sink: TableSink, columns: readonly Column[], rows: readonly (readonly string[])[]): string {
  const { isTerminal = false, width: room = Infinity } = sink
  // `Math.max(...)` would exceed the argument limit on a long history.
  const widths = columns.map(({ head }, at) =>
    rows.reduce((most, row) => Math.max(most, textWidth(row[at])), head.length)
  )
  if (!isTerminal) return drawn(sink, columns, rows, widths)
  const full = [...widths]
  let shown = columns.map((_, at) => at).filter((at) => (widths[at] ?? 0) > 0)
  const leastOf = (at: number): number => {
    const { wraps = false, least = wraps ? LEAST_WRAPPED : Infinity } = columns[at] ?? {}
    return Math.min(widths[at] ?? 0, least)
  }
  const excess = (widthOf: (at: number) => number): number =>
    shown.reduce((sum, at) => sum + widthOf(at) + GAP, -GAP) - room
  const dispensable = columns
    .map(({ leaveOut }, at) => ({ leaveOut, at }))
    .filter((column) => column.leaveOut !== undefined)
    .toSorted((a, b) => (a.leaveOut ?? 0) - (b.leaveOut ?? 0))
  for (const { at } of dispensable) if (excess(leastOf) > 0) shown = shown.filter((one) => one !== at)
  // Truncate the last column first: it is the longest, and its start is the most informative part.
  for (const at of shown.toReversed()) {
    const over = excess((one) => widths[one] ?? 0)
    if (over > 0) widths[at] = Math.max(leastOf(at), (widths[at] ?? 0) - over)
  }
  const cell = (row: readonly string[], at: number): string => {
    const width = widths[at] ?? 0
    return columns[at]?.wraps === true && width < (full[at] ?? 0) ? wrapped(row[at] ?? '', width) : (row[at] ?? '')
  }
  return drawn(
    sink,
    shown.map((at) => columns[at] as Column),
    rows.map((row) => shown.map((at) => cell(row, at))),
    shown.map((at) => widths[at] ?? 0)
  )
}

/** Whether rendered text fits the terminal's width. */
export function fits({ isTerminal = false, width = Infinity }: TableSink, text: string): boolean {
  return !isTerminal || text.split('\n').every((line) => textWidth(line) <= width)
}

/** CJK characters are two columns wide. So are emoji, but their string length is already two. */
const WIDE = /[\u1100-\u115f\u2e80-\ua4cf\uac00-\ud7a3\uf900-\ufaff\ufe30-\ufe6f\uff00-\uff60\uffe0-\uffe6]/g

function textWidth(text = ''): number {
  const lines = stripVTControlCharacters(text).split('\n')
  return Math.max(...lines.map((line) => line.length + (line.match(WIDE)?.length ?? 0)))
}

/** Wraps text at spaces. A word longer than `width` is not split. */
export function wrapped(text: string, width: number): string {
  const lines = ['']
  for (const word of text.split(' ')) {
    const line = lines.at(-1) ?? ''
    if (line !== '' && textWidth(line) + 1 + textWidth(word) > width) lines.push(word)
    else lines[lines.length - 1] = line === '' ? word : `${line} ${word}`
  }
  return lines.join('\n')
}

/** Truncates a line to `width`. A truncated line loses its colours. */
export function cut(line: string, width: number): string {
  if (textWidth(line) <= width) return line
  let kept = ''
  for (const character of stripVTControlCharacters(line)) {
    if (textWidth(kept + character) >= width) break
    kept += character
  }
  return `${kept}…`
}

function drawn(
  { colors }: TableSink,
  columns: readonly Column[],
  rows: readonly (readonly string[])[],
  widths: readonly number[]
): string {
  const line = (cells: readonly string[]): string =>
    cells
      .map((text, at) => {
        const shown = cut(text, widths[at] ?? 0)
        const space = ' '.repeat((widths[at] ?? 0) - textWidth(shown))
        return columns[at]?.right === true ? space + shown : shown + space
      })
      .join(' '.repeat(GAP))
      .trimEnd()
  const lines = rows.flatMap((row) => {
    const cells = row.map((cell) => cell.split('\n'))
    const height = Math.max(...cells.map(({ length }) => length))
    return Array.from({ length: height }, (_, number) => line(cells.map((cell) => cell[number] ?? '')))
  })
  return [line(columns.map(({ head }) => colors.bold(head))), ...lines].join('\n')
}

/** Labels and values, in display order. */
export type Fields = Readonly<Record<string, string>>

export function printFields(sink: Sink, fields: Fields): void {
  sink.line(fieldList(sink, fields))
}

/** One line for each name and its value. Empty values are left out. */
export function fieldList({ colors }: Pick<Sink, 'colors'>, fields: Fields): string {
  const shown = Object.entries(fields).filter(([, value]) => value !== '')
  const width = Math.max(...shown.map(([name]) => name.length))
  return shown
    .map(
      ([name, value]) => `${colors.dim(name.padEnd(width))}  ${value.replaceAll('\n', `\n${' '.repeat(width + 2)}`)}`
    )
    .join('\n')
}
