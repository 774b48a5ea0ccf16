/**
 * Formats and parses a result's `leftBehind` line: first the files that were not downloaded, then those that the job
 * deleted.
 */

const DELETED_PREFIX = 'deleted in the job, but kept in your directory: '

export function joinLeftBehind(missing: string, deleted: string): string {
  return [missing, deleted && `${DELETED_PREFIX}${deleted}`].filter(Boolean).join('; ')
}

/** The inverse of `joinLeftBehind`. `deleted` is empty if no files were deleted. */
export function splitLeftBehind(line: string): { missing: string; deleted: string } {
  const index = line.indexOf(DELETED_PREFIX)
  if (index < 0) return { missing: line, deleted: '' }
  return { missing: line.slice(0, index).replace(/; $/, ''), deleted: line.slice(index + DELETED_PREFIX.length) }
}
