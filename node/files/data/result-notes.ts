/** Reports what a job's result loses when it becomes a dataset, since a manifest has only file names and contents. */
import { readdir, stat } from 'node:fs/promises'
import { join, relative } from 'node:path'
import { emptyNotes, somePaths } from './scan.ts'

/** Returns one note for empty directories and one for executable files. Ignores errors, which `scan` reports. */
export async function leftOutOfResult(root: string): Promise<string[]> {
  const entries = await readdir(root, { recursive: true, withFileTypes: true }).catch(() => [])
  const parents = new Set(entries.map(({ parentPath }) => parentPath))
  const emptyDirs: string[] = []
  const executables: string[] = []
  for (const entry of entries) {
    const file = join(entry.parentPath, entry.name)
    const path = relative(root, file)
    // Skip hidden paths, which belong to tools, such as .git/hooks.
    if (/(?:^|\/)\./.test(path)) continue
    if (entry.isDirectory() && !parents.has(file)) emptyDirs.push(`${path}/`)
    const stats = entry.isFile() ? await stat(file).catch(() => undefined) : undefined
    if (stats !== undefined && (stats.mode & 0o100) !== 0) executables.push(path)
  }
  const executableNote = `${somePaths(executables)}: executable bits are not transferred; to run such a file, copy it and use chmod +x`
  return [...emptyNotes(emptyDirs), ...(executables.length === 0 ? [] : [executableNote])]
}
