/** Describes what a job could get from the user's shell, in one short line for each item. */
import { fittingNames } from '../../../core/text/some-names.ts'
import { plain } from '../../format/text.ts'
import { bytes } from '../../format/units.ts'
import type { Missing } from './missing.ts'

/** A path that may be listed together with others. A symlink is not, since the user must see where it leads. */
export interface Groupable {
  /** Relative to the working directory. A directory ends with a slash. */
  path: string
  sizeBytes: number
}

export type Described = Pick<Missing, 'label'> & { groupable?: Groupable }

/** Fits a terminal of 80 columns, with an indent. */
const MAX_CHARS = 76
const MAX_NAMES = 3

/** The paths below one directory share a line. That changes only what is shown: each is still sent and remembered alone. */
export function summaryLines(items: readonly Described[]): string[] {
  const distinct = [...new Map(items.map((item) => [item.label, item])).values()]
  const groups = Map.groupBy(distinct, (item) => topDirectory(item.groupable?.path ?? '') ?? item)
  return [...groups.values()].flatMap((group) =>
    group.length === 1
      ? group.map(({ label }) => plain(label))
      : groupLine(group.flatMap((item) => item.groupable ?? []))
  )
}

/** `data/` for `data/raw/a.csv`, and `../data/` for `../data/a.csv`. Undefined if the path has no directory. */
function topDirectory(path: string): string | undefined {
  return /^(\.\.\/)*(?!\.\.\/)[^/]+\/(?=.)/.exec(path)?.[0]
}

/** `in data/: raw/a.csv, b.csv and 5 more (3.1 MB)` */
function groupLine(members: readonly Groupable[]): string {
  const paths = members.map(({ path }) => plain(path))
  const directory = commonDirectory(paths)
  const names = paths.map((path) => path.slice(directory.length))
  const size = bytes(members.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0))
  const lineWith = (list: string): string => `in ${directory}: ${list} (${size})`
  return lineWith(fittingNames(names, MAX_NAMES, MAX_CHARS - lineWith('').length))
}

function commonDirectory(paths: readonly string[]): string {
  let directory = paths[0] ?? ''
  do directory = directory.replace(/[^/]*\/?$/, '')
  while (!paths.every((path) => path.startsWith(directory)))
  return directory
}
