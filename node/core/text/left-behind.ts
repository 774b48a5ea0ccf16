/** The `leftBehind` of a result: one line about files that were not downloaded, and then those that the job deleted. */

const DELETED = 'deleted in the job, but kept in your directory: '

export function joinLeftBehind(missing: string, deleted: string): string {
  return [missing, deleted && `${DELETED}${deleted}`].filter(Boolean).join('; ')
}

/** Takes the line apart again. The names of the deleted files are empty if there are none. */
export function splitLeftBehind(line: string): { missing: string; deleted: string } {
  const at = line.indexOf(DELETED)
  if (at < 0) return { missing: line, deleted: '' }
  return { missing: line.slice(0, at).replace(/; $/, ''), deleted: line.slice(at + DELETED.length) }
}
