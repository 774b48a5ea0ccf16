/**
 * Borderless tables, which also read well in a pipe or a pager. To fit a terminal, long columns are wrapped or
 * truncated, and then less important ones are dropped.
 */
import { stripVTControlCharacters } from 'node:util'
import type stringWidth from 'string-width'
import type { Sink } from '../terminal/output.ts'

/** `leaveOut`, `least` and `wraps` control how a column shrinks in a narrow terminal. */
export interface Column {
  head: string
  /** Right-aligns the column, as for numbers. */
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
  cell: (item: Item, index: number) => string | number
}

/** If the sink is not a terminal, nothing is truncated or dropped, so that `grep` and files get the full table. */
export type TableSink = Pick<Sink, 'colors'> & Partial<Pick<Sink, 'isTerminal' | 'width'>>

const GAP = 2
/** The minimum width of a wrapped column. */
const MIN_WRAPPED_WIDTH = 20

export function tableOf<Item>(sink: TableSink, items: readonly Item[], columns: ReadonlyArray<ColumnOf<Item>>): string {
  const rows = items.map((item, index) => columns.map(({ cell }) => String(cell(item, index))))
  return table(sink, columns, rows)
}

export function printTable<Item>(sink: Sink, items: readonly Item[], columns: ReadonlyArray<ColumnOf<Item>>): void {
  sink.line(tableOf(sink, items, columns))
}

/** A table with a bold header and two spaces between columns. */
export function table(sink: TableSink, columns: readonly Column[], rows: readonly (readonly string[])[]): string {
  const { isTerminal = false, width: availableWidth = Infinity } = sink
  // `Math.max(...)` would exceed the argument limit on a long history.
  const widths = columns.map(({ head }, index) =>
    rows.reduce((max, row) => Math.max(max, textWidth(row[index])), head.length)
  )
  if (!isTerminal) return renderTable(sink, columns, rows, widths)
  const fullWidths = [...widths]
  let visibleColumns = columns.map((_, index) => index).filter((index) => (widths[index] ?? 0) > 0)
  const minWidthOf = (index: number): number => {
    const { wraps = false, least = wraps ? MIN_WRAPPED_WIDTH : Infinity } = columns[index] ?? {}
    return Math.min(widths[index] ?? 0, least)
  }
  const excess = (widthOf: (index: number) => number): number =>
    visibleColumns.reduce((sum, index) => sum + widthOf(index) + GAP, -GAP) - availableWidth
  const droppable = columns
    .map(({ leaveOut }, index) => ({ leaveOut, at: index }))
    .filter((column) => column.leaveOut !== undefined)
    .toSorted((a, b) => (a.leaveOut ?? 0) - (b.leaveOut ?? 0))
  for (const { at: index } of droppable)
    if (excess(minWidthOf) > 0) visibleColumns = visibleColumns.filter((one) => one !== index)
  // Truncate the last column first: it is the longest, and its start is the most informative part.
  for (const index of visibleColumns.toReversed()) {
    const overflow = excess((one) => widths[one] ?? 0)
    if (overflow > 0) widths[index] = Math.max(minWidthOf(index), (widths[index] ?? 0) - overflow)
  }
  const cell = (row: readonly string[], index: number): string => {
    const width = widths[index] ?? 0
    return columns[index]?.wraps === true && width < (fullWidths[index] ?? 0)
      ? wrapped(row[index] ?? '', width)
      : (row[index] ?? '')
  }
  return renderTable(
    sink,
    visibleColumns.map((index) => columns[index] as Column),
    rows.map((row) => visibleColumns.map((index) => cell(row, index))),
    visibleColumns.map((index) => widths[index] ?? 0)
  )
}

/** Whether rendered text fits the terminal's width. */
export function fits({ isTerminal = false, width = Infinity }: TableSink, text: string): boolean {
  return !isTerminal || text.split('\n').every((line) => textWidth(line) <= width)
}

/** Matches a character other than ASCII and the narrow symbols that Swarm itself prints. */
const UNKNOWN_WIDTH = /[^ -~…→×–✓▁-█]/
let unicodeWidth: typeof stringWidth | undefined

function textWidth(text = ''): number {
  return Math.max(...stripVTControlCharacters(text).split('\n').map(lineWidth))
}

function lineWidth(line: string): number {
  if (!UNKNOWN_WIDTH.test(line)) return line.length
  // An import would add about 20 ms to the start of every command.
  unicodeWidth ??= (
    process.getBuiltinModule('node:module').createRequire(import.meta.url)('string-width') as {
      default: typeof stringWidth
    }
  ).default
  return unicodeWidth(line)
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
  let prefix = ''
  for (const character of stripVTControlCharacters(line)) {
    if (textWidth(prefix + character) >= width) break
    prefix += character
  }
  return `${prefix}…`
}

function renderTable(
  { colors }: TableSink,
  columns: readonly Column[],
  rows: readonly (readonly string[])[],
  widths: readonly number[]
): string {
  const line = (cells: readonly string[]): string =>
    cells
      .map((text, index) => {
        const truncated = cut(text, widths[index] ?? 0)
        const space = ' '.repeat((widths[index] ?? 0) - textWidth(truncated))
        return columns[index]?.right === true ? space + truncated : truncated + space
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
  const entries = Object.entries(fields).filter(([, value]) => value !== '')
  const width = Math.max(...entries.map(([name]) => name.length))
  return entries
    .map(
      ([name, value]) => `${colors.dim(name.padEnd(width))}  ${value.replaceAll('\n', `\n${' '.repeat(width + 2)}`)}`
    )
    .join('\n')
}
