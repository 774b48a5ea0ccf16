/** Finds the columns of a job trace: a table with a header row, a list of dates, or the Standard Workload Format. */
import { UsageError } from '../../../node/app/command/errors.ts'
import { readTable, type Row } from '../../sim/churn/trace-table.ts'
import { isTime, unitOf, wordsOf } from '../../sim/churn/trace-time.ts'
import { isTimeOrDate } from './dates.ts'

/** The headings that published traces use for each field, best first, without their unit, case and punctuation. */
const HEADINGS = {
  arrival:
    'arrival arrivals arrivaltime arrived submit submittime submitted submittedat submittedtime submission submissiontime creationtime time timestamp',
  duration: 'duration runtime elapsed elapsedraw executiontime',
  start: 'start starttime started scheduledtime startingtime',
  end: 'end endtime ended finishtime deletiontime',
  nodes: 'nodes numnodes nodenum nnodes allocnodes reqnodes',
  gpus: 'gpus gpu numgpu numgpus gpunum ngpus alloctres reqtres requestednumberofresources requestednumberofprocessors',
  limit: 'limit timelimit requestedtime timelimitraw',
  user: 'user userid username uid',
  id: 'id job jobid jobidraw name jobname'
} as const

export type Field = keyof typeof HEADINGS
export const FIELDS = Object.keys(HEADINGS) as Field[]
/** The headings that a scenario names for some fields. `none` leaves a field out. */
export type ColumnNames = Readonly<Partial<Record<Field, string | undefined>>>

export interface Column {
  index: number
  heading: string
  unitMs: number | undefined
}

export interface JobColumns {
  rows: Row[]
  separator: string
  columns: Partial<Record<Field, Column>>
  /** The headings of the other columns. */
  unused: string[]
  /** About lines that were skipped. */
  warnings: string[]
}

/** The fields of the Standard Workload Format, version 2.2. A processor becomes a GPU. */
const SWF_HEADINGS =
  'job submit wait runtime processors cpu_time memory requested_processors requested_time requested_memory status user group executable queue partition preceding_job think_time'.split(
    ' '
  )
/** The statuses of the parts of a preempted job, which has a line of its own too. */
const SWF_PARTIAL_STATUSES: ReadonlySet<string> = new Set(['2', '3', '4'])

/** Columns that identify Batsim's table of jobs and the simulator's own, which are in seconds. */
const FORMAT_IN_SECONDS = /requested_number_of_(resources|processors)|restarts,wait,slowdown,gpu_seconds/
const SACCT_UNITS_MS: ReadonlyMap<string, number> = new Map([
  ['elapsedraw', 1_000],
  ['timelimitraw', 60_000]
])

/** How many lines to search for the header, which may have a title above it. */
const MAX_TITLE_LINES = 20
/** The first cell of a spreadsheet's row of sums. `sum` could be the name of a job. */
const TOTAL = /^((Grand )?[Tt]otals?|TOTAL|Sum|SUM):?$/

/** @throws UsageError */
export function readColumns(file: string, text: string, names: ColumnNames): JobColumns {
  const isSwf = /\.swf(\.gz)?$/i.test(file) || /^;\s*(Version|Computer|MaxJobs)\s*:/m.test(text)
  const { headings, rows, separator, warnings = [] } = isSwf ? swfTable(text) : plainTable(file, text, names)
  const ragged = rows.find(({ cells }) => cells.length < headings.length || cells.slice(headings.length).some(Boolean))
  if (ragged !== undefined)
    throw new UsageError(
      `${file}, line ${ragged.line}: it has ${ragged.cells.length} columns instead of ${headings.length}`,
      ragged.cells.some((cell) => cell.startsWith('"'))
        ? 'remove the line breaks from its cells'
        : 'complete or remove the line, and write decimals with a point'
    )
  const columns: JobColumns['columns'] = {}
  const named = { ...(isSwf && { gpus: 'processors' }), ...names }
  const isInSeconds = isSwf || FORMAT_IN_SECONDS.test(headings.join())
  for (const field of FIELDS) {
    const column = columnOf(file, headings, field, named)
    if (column !== undefined) columns[field] = { ...column, unitMs: column.unitMs ?? (isInSeconds ? 1_000 : undefined) }
  }
  // Batsim's resources become GPUs, unless the scenario takes them for nodes.
  if (names.gpus === undefined && columns.gpus?.heading === names.nodes && names.nodes?.startsWith('requested_number'))
    delete columns.gpus
  // Outside of Batsim, an execution time may be CPU time, or lack its unit. A start and an end are unambiguous.
  const isExecutionTime = names.duration === undefined && keyOf(columns.duration?.heading ?? '') === 'executiontime'
  if (isExecutionTime && columns.start !== undefined && columns.end !== undefined) delete columns.duration
  if (columns.arrival === undefined)
    throw new UsageError(
      `${file}: which of the columns ${headings.join(', ')} has the arrival times?`,
      `name it in the scenario: trace: {file: ${file}, columns: {arrival: HEADING}}`
    )
  if ([names.start, names.end].some((name = 'none') => name !== 'none') && names.duration === undefined) {
    if (columns.start === undefined || columns.end === undefined)
      throw new UsageError(`${file}: a duration needs both a start and an end`, 'name both in trace.columns')
    delete columns.duration
  }
  if (columns.duration !== undefined || columns.start === undefined) delete columns.end
  const used = new Set(Object.values(columns).map(({ index }) => index))
  const unused = headings.filter((heading, index) => heading !== '' && !used.has(index))
  return { rows, separator, columns, unused, warnings }
}

function columnOf(file: string, headings: readonly string[], field: Field, names: ColumnNames): Column | undefined {
  const name = names[field]
  if (name === 'none') return undefined
  const columns = headings.map((heading, index) => ({ index, heading, unitMs: unitOfHeading(heading) }))
  if (name !== undefined) {
    if (headings.includes(name)) return columns[headings.indexOf(name)]
    throw new UsageError(`${file} has no column '${name}' for ${field}`, `use one of ${headings.join(', ')}`)
  }
  const keys = headings.map(keyOf)
  const key = HEADINGS[field].split(' ').find((each) => keys.includes(each))
  return key === undefined ? undefined : columns[keys.indexOf(key)]
}

/** A heading as `HEADINGS` lists it. */
function keyOf(heading: string): string {
  const words = wordsOf(heading)
  return (unitOf(words) === undefined ? words : words.slice(0, -1)).join('')
}

function unitOfHeading(heading: string): number | undefined {
  return unitOf(wordsOf(heading)) ?? SACCT_UNITS_MS.get(keyOf(heading))
}

type Table = Pick<JobColumns, 'rows' | 'separator'> & { headings: readonly string[]; warnings?: string[] }

function plainTable(file: string, text: string, names: ColumnNames): Table {
  if (/^ *-{3,}( +-{3,})+ *\r?$/m.test(text) && /^ *JobID(Raw)? /m.test(text))
    throw new UsageError(`${file}: sacct has cut its cells to a fixed width`, 'run sacct again with --parsable2')
  const { rows, separator, comments } = readTable(withoutTitle(text, names))
  const [first, ...others] = rows.filter(({ cells }) => cells.some(Boolean))
  if (first === undefined)
    throw new UsageError(`${file}: the file is empty`, 'write a header row, and one job per line')
  if (first.cells.length === 1 && first.cells.every(isTimeOrDate))
    return { headings: ['arrival'], rows: [first, ...others], separator }
  if (first.cells.some(isTime))
    throw new UsageError(
      `${file}, line ${first.line}: the columns have no names`,
      'add a header row like arrival_s,duration_s,gpus,user'
    )
  if (first.cells.filter(Boolean).length === 1 && (others[0]?.cells.filter(Boolean).length ?? 0) > 2)
    throw new UsageError(`${file}, line ${first.line}: this is no header row`, 'remove titles, or begin them with #')
  // R writes row names without a heading.
  const hasRowNames = separator === '' && others[0]?.cells.length === first.cells.length + 1
  const headings = first.cells.slice(0, first.cells.findLastIndex(Boolean) + 1)
  const total = TOTAL.test(others.at(-1)?.cells.find(Boolean) ?? '') ? others.pop() : undefined
  // A job's name, or a spreadsheet's error such as #N/A, can make a line look like a comment.
  const hidden = comments.filter(
    ({ line, cells }) => line > first.line && cells.length === first.cells.length && cells.slice(1).some(isTimeOrDate)
  )
  const warnings = [
    total && `line ${total.line} of the job trace is left out, because it looks like a row of totals`,
    hidden[0] &&
      `${hidden.length} lines of the job trace look like jobs, but are comments because they begin with # or %; the first is line ${hidden[0].line}`
  ].filter((warning) => warning !== undefined)
  return { headings: hasRowNames ? ['', ...headings] : headings, rows: others, separator, warnings }
}

/** Empties the lines above the header, which is the first line that ranks highest as one. */
function withoutTitle(text: string, names: ColumnNames): string {
  const lines = text.split(/\r\n?|\n/)
  // Excel's `sep=;` above a title still applies.
  const from = (start: number, end?: number): string =>
    lines
      .slice(0, end)
      .map((line, index) => (index >= start || /^"?sep=/i.test(line) ? line : ''))
      .join('\n')
  let best = { start: 0, rank: 0 }
  for (let start = 0; start < MAX_TITLE_LINES; start++) {
    // Each line is split anew, because a comma in a title says nothing about the table's separator.
    const cells = readTable(from(start, start + MAX_TITLE_LINES)).rows[0]?.cells.filter(Boolean) ?? []
    if (cells.length > 0 && cells.every(isTime)) break
    const rank = headerRank(cells, names)
    if (rank > best.rank) best = { start, rank }
  }
  return best.start === 0 ? text : from(best.start)
}

/** Counts the known headings. The arrival's outweighs all others, which a job's `user1` and `job1` resemble too. */
function headerRank(cells: readonly string[], names: ColumnNames): number {
  if (cells.some(isTime)) return 0
  const known = FIELDS.filter((field) =>
    cells.some((cell) => cell === names[field] || HEADINGS[field].split(' ').includes(keyOf(cell)))
  )
  return known.length + (known.includes('arrival') ? FIELDS.length : 0)
}

function swfTable(text: string): Table {
  const [allocated, requested, status] = ['processors', 'requested_processors', 'status'].map((name) =>
    SWF_HEADINGS.indexOf(name)
  ) as [number, number, number]
  const rows = text.split(/\r\n?|\n/).flatMap((content, index) => {
    const cells = content.trim().split(/\s+/)
    if (/^\s*(;|$)/.test(content) || SWF_PARTIAL_STATUSES.has(cells[status] ?? '')) return []
    if (cells[allocated] === '-1') cells[allocated] = cells[requested] ?? ''
    return { line: index + 1, cells }
  })
  return { headings: SWF_HEADINGS, rows, separator: '' }
}
