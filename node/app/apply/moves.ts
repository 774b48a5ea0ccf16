/** A result shows a move as a deletion and a new entry. This pairs them again, by their content. */
import { basename, dirname } from 'node:path'
import { type Baseline, sizeOf } from './baseline.ts'
import type { Removals } from './deletions.ts'
import type { Local, Origin, Returned } from './plan.ts'

/** So many equal files are compared. Thousands of empty `__init__.py` would take minutes. */
const MAX_COMPARED = 100

/** By path, the uploaded entry that each new file and directory was. An interrupted apply may have deleted it. */
export function originsOf(
  returned: readonly Returned[],
  { deleted, remade }: Removals,
  baseline: Baseline,
  local: ReadonlyMap<string, Local>
): Map<string, Origin> {
  const origins = new Map<string, Origin>()
  const versionOf = (path: string): string => baseline.get(path)?.version ?? local.get(path)?.version ?? ''
  const written = returned.filter(
    ({ path, from, type, version }) => from !== '' && type === 'file' && version !== versionOf(path)
  )
  // A rotated log gets a new file at its old name.
  const left = [...deleted, ...written.flatMap(({ path }) => (baseline.has(path) ? path : []))]
  if (left.length === 0) return origins
  const byContent = Map.groupBy(left, versionOf)
  const byName = Map.groupBy(left, (path) => `${versionOf(path)} ${basename(path)}`)
  const pair = (path: string, from: string): void => {
    const mode = local.get(from)?.mode ?? baseline.get(from)?.mode
    if (mode !== undefined) origins.set(path, { path: from, mode })
  }
  for (const { path, version } of written) {
    const namesakes = byName.get(`${version} ${basename(path)}`)
    const from = nearest(path, namesakes ?? byContent.get(version) ?? [])
    const sent = baseline.get(from)
    // Any two empty files are equal, and a file that is overwritten with a copy stays the same file.
    if (
      sent === undefined ||
      (namesakes === undefined && (local.get(from)?.isEmpty ?? sizeOf(sent) === 0)) ||
      (local.has(path) && !deleted.has(from))
    )
      continue
    pair(path, from)
    for (let to = path, old = from; basename(to) === basename(old); ) {
      to = dirname(to)
      old = dirname(old)
      if (!(deleted.has(old) || remade.has(old)) || baseline.has(to) || origins.has(to)) break
      pair(to, old)
    }
  }
  return origins
}

/** The candidate whose path ends most like this one. */
function nearest(path: string, candidates: readonly string[]): string {
  const sharedLength = (other: string): number => {
    let length = 0
    while (length < other.length && other.at(-1 - length) === path.at(-1 - length)) length++
    return length
  }
  if (candidates.length < 2) return candidates[0] ?? ''
  return candidates
    .slice(0, MAX_COMPARED)
    .reduce((best, other) => (sharedLength(other) > sharedLength(best) ? other : best))
}
