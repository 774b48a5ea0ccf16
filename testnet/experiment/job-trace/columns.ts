/** Finds the columns of a job trace: a table with a header row, a list of times, or the Standard Workload Format. */
import { UsageError } from '../../../node/app/command/errors.ts'
import { readTable, type Row } from '../../sim/churn/trace-table.ts'
import { isTime, unitOf, wordsOf } from '../../sim/churn/trace-time.ts'

/** The headings that published traces use for each field, best first, without their unit, case and punctuation. */
const HEADINGS = {
  arrival:
    'arrival arrivals arrivaltime arrived submit submittime submitted submittedat submittedtime submission submissiontime creationtime time timestamp',
  duration: 'duration runtime elapsed elapsedraw',
  start: 'start starttime started scheduledtime',
  end: 'end endtime ended finishtime deletiontime',
  nodes: 'nodes numnodes nodenum nnodes',
  gpus: 'gpus gpu numgpu numgpus gpunum ngpus alloctres reqtres',
  limit: 'limit timelimit requestedtime',
  user: 'user userid username uid',
  id: 'id job jobid name jobname'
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
}

/** The fields of the Standard Workload Format, version 2.2. A processor becomes a GPU. */
const SWF_HEADINGS =
  'job submit wait runtime processors cpu_time memory requested_processors requested_time requested_memory status user group executable queue partition preceding_job think_time'.split(
    ' '
  )
/** The statuses of the parts of a preempted job, which has a line of its own too. */
const SWF_PARTIAL_STATUSES: ReadonlySet<string> = new Set(['2', '3', '4'])

/** @throws UsageError */
export function readColumns(file: string, text: string, names: ColumnNames): JobColumns {
  const isSwf = /\.swf(\.gz)?$/i.test(file) || /^;\s*(Version|Computer|MaxJobs)\s*:/m.test(text)
  const { headings, rows, separator } = isSwf ? swfTable(text) : plainTable(file, text)
  const ragged = rows.find(({ cells }) => cells.length < headings.length || cells.slice(headings.length).some(Boolean))
  if (ragged !== undefined)
    throw new UsageError(
      `${file}, line ${ragged.line}: it has ${ragged.cells.length} columns instead of ${headings.length}`,
      'complete or remove the line, and write decimals with a point'
    )
  const columns: JobColumns['columns'] = {}
  const named = { ...(isSwf && { gpus: 'processors' }), ...names }
  for (const field of FIELDS) {
    const column = columnOf(file, headings, field, named)
    if (column !== undefined) columns[field] = column
  }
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
  return { rows, separator, columns, unused: headings.filter((heading, index) => heading !== '' && !used.has(index)) }
}

function columnOf(file: string, headings: readonly string[], field: Field, names: ColumnNames): Column | undefined {
  const name = names[field]
  if (name === 'none') return undefined
  const columns = headings.map((heading, index) => ({ index, heading, unitMs: unitOf(wordsOf(heading)) }))
  if (name !== undefined) {
    if (headings.includes(name)) return columns[headings.indexOf(name)]
    throw new UsageError(`${file} has no column '${name}' for ${field}`, `use one of ${headings.join(', ')}`)
  }
  const keys = columns.map(({ heading, unitMs }) =>
    wordsOf(heading)
      .slice(0, unitMs === undefined ? undefined : -1)
      .join('')
  )
  const key = HEADINGS[field].split(' ').find((each) => keys.includes(each))
  return key === undefined ? undefined : columns[keys.indexOf(key)]
}

type Table = Pick<JobColumns, 'rows' | 'separator'> & { headings: readonly string[] }

function plainTable(file: string, text: string): Table {
  const { rows, separator } = readTable(text)
  const [first, ...others] = rows.filter(({ cells }) => cells.some(Boolean))
  if (first === undefined)
    throw new UsageError(`${file}: the file is empty`, 'write a header row, and one job per line')
  if (first.cells.some(isTime)) {
    if (first.cells.length === 1) return { headings: ['arrival'], rows: [first, ...others], separator }
    throw new UsageError(
      `${file}, line ${first.line}: the columns have no names`,
      'add a header row like arrival,duration,gpus,user'
    )
  }
  if (first.cells.filter(Boolean).length === 1 && (others[0]?.cells.filter(Boolean).length ?? 0) > 2)
    throw new UsageError(`${file}, line ${first.line}: this is no header row`, 'remove titles, or begin them with #')
  // R writes row names without a heading.
  const hasRowNames = separator === '' && others[0]?.cells.length === first.cells.length + 1
  const headings = first.cells.slice(0, first.cells.findLastIndex(Boolean) + 1)
  return { headings: hasRowNames ? ['', ...headings] : headings, rows: others, separator }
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
