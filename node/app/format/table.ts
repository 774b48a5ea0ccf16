/**
 * Tables without frames, which also read well in a pipe or a pager. In a terminal they are no wider than it: long columns
 * are wrapped or cut, then less important ones are left out.
 */
import { stripVTControlCharacters } from 'node:util'
import type { Sink } from '../terminal/output.ts'

/** A column. The last three say what may happen to it in a narrow terminal. */
export interface Column {
  head: string
  /** Aligns it to the right, as for numbers. */
  right?: boolean
  /** It may be left out. Those with the lowest number go first. */
  leaveOut?: number
  /** It may be cut down to this many characters. */
  least?: number
  /** It holds sentences, which may go on in further lines. */
  wraps?: boolean
}

/** A column that says itself what it has of each row's item. */
export interface ColumnOf<Item> extends Column {
  cell: (item: Item, at: number) => string | number
}

/** Output that is not a terminal gets the whole table, for `grep` and files. */
export type TableSink = Pick<Sink, 'colors'> & Partial<Pick<Sink, 'isTerminal' | 'width'>>

const GAP = 2
/** Sentences are wrapped to no less than this. */
const LEAST_WRAPPED = 20

/** A table with a row for each item. */
export function tableOf<Item>(sink: TableSink, items: readonly Item[], columns: ReadonlyArray<ColumnOf<Item>>): string {
  const rows = items.map((item, at) => columns.map(({ cell }) => String(cell(item, at))))
  return table(sink, columns, rows)
}

export function printTable<Item>(sink: Sink, items: readonly Item[], columns: ReadonlyArray<ColumnOf<Item>>): void {
  sink.line(tableOf(sink, items, columns))
}

/** A table with a bold head and two spaces between columns. */
export function table(sink: TableSink, columns: readonly Column[], rows: readonly (readonly string[])[]): string {
  const { isTerminal = false, width: room = Infinity } = sink
  // Years of rows are more than a function can have arguments.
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
  // The last column is cut first: it is the longest, and its beginning says the most.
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

/** Whether a table with these columns and rows fits without any change. */
export function fits({ isTerminal = false, width = Infinity }: TableSink, text: string): boolean {
  return !isTerminal || text.split('\n').every((line) => textWidth(line) <= width)
}

/** Chinese, Japanese and Korean characters, which take two places. So do emoji, whose length is two anyway. */
const WIDE = /[\u1100-\u115f\u2e80-\ua4cf\uac00-\ud7a3\uf900-\ufaff\ufe30-\ufe6f\uff00-\uff60\uffe0-\uffe6]/g

function textWidth(text = ''): number {
  const lines = stripVTControlCharacters(text).split('\n')
  return Math.max(...lines.map((line) => line.length + (line.match(WIDE)?.length ?? 0)))
}

/** Breaks a text between its words. Longer words stay whole. */
export function wrapped(text: string, width: number): string {
  const lines = ['']
  for (const word of text.split(' ')) {
    const line = lines.at(-1) ?? ''
    if (line !== '' && textWidth(line) + 1 + textWidth(word) > width) lines.push(word)
    else lines[lines.length - 1] = line === '' ? word : `${line} ${word}`
  }
  return lines.join('\n')
}

/** Shortens a line that is too long, which loses its colours. */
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

/** Names and their values, in their order. */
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
