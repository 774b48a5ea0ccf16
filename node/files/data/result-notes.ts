/** What the result of a job loses when it becomes a data set, whose list has only the names and contents of files. */
import { readdir, stat } from 'node:fs/promises'
import { join, relative } from 'node:path'
import { emptyNotes, somePaths } from './scan.ts'

/** One sentence for the empty directories and one for the executable files. It leaves all errors to `scan`. */
export async function leftOutOfResult(root: string): Promise<string[]> {
  const entries = await readdir(root, { recursive: true, withFileTypes: true }).catch(() => [])
  const parents = new Set(entries.map(({ parentPath }) => parentPath))
  const empty: string[] = []
  const programs: string[] = []
  for (const entry of entries) {
    const file = join(entry.parentPath, entry.name)
    const path = relative(root, file)
    // Hidden ones belong to tools, such as .git/hooks.
    if (/(?:^|\/)\./.test(path)) continue
    if (entry.isDirectory() && !parents.has(file)) empty.push(`${path}/`)
    const found = entry.isFile() ? await stat(file).catch(() => undefined) : undefined
    if (found !== undefined && (found.mode & 0o100) !== 0) programs.push(path)
  }
  const bits = `${somePaths(programs)}: executable bits are not transferred; to run such a file, copy it and use chmod +x`
  return [...emptyNotes(empty), ...(programs.length === 0 ? [] : [bits])]
}
