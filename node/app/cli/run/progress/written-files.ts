/** Names a few of the files that a job wrote, grouped by directory, and says where they are. */
import { opendir } from 'node:fs/promises'
import { join } from 'node:path'
import { fittingNames } from '../../../../core/text/some-names.ts'
import { NOTES } from '../../../../files/transfer/result-notes.ts'
import type { JobResult } from '../../../../jobs/job.ts'
import { cut } from '../../../format/table.ts'
import { plain } from '../../../format/text.ts'
import { bytes, count } from '../../../format/units.ts'
import { resultLines, shortPath } from '../../../job-text/summary.ts'

/** A result can have a million files, and the summary must not wait for all their names. */
const MAX_ENTRIES = 10_000
const MAX_GROUPS = 5
const MAX_NAMES = 4
/** With more providers, only their directories are listed. */
const MAX_PROVIDERS = 2

interface Listing {
  /** Relative to the provider's directory, in alphabetical order. */
  paths: string[]
  isComplete: boolean
}

/** @param width of the terminal. Lists of names are shortened to fit, but the path of a result never is. */
export async function writtenLines(result: JobResult, width: number, namesFiles = true): Promise<string[]> {
  const { providers, upload, log } = result
  const arrived = providers.filter(({ missing }) => !missing)
  if (arrived.length === 0) return [`the log is in ${shortPath(log)}`]
  if (upload !== undefined || arrived.some(({ folder }) => folder === '')) return locationLines(result)
  // The user may have moved the result since it was downloaded.
  const listed = await Promise.all(
    arrived.map(async (provider) => ({ ...provider, ...(await listFiles(provider.folder)) }))
  ).catch(() => undefined)
  if (listed === undefined) return locationLines(result)
  const written = listed.filter(({ paths, isComplete }) => paths.length > 0 || !isComplete)
  if (written.length === 0) return [`no files were returned; the log is in ${shortPath(log)}`]
  return written.flatMap(({ folder, sizeBytes, paths, isComplete }) => [
    `wrote ${isComplete ? count(paths.length, 'file') : 'many files'} (${bytes(sizeBytes)}) to ${shortPath(folder)}`,
    ...(namesFiles && written.length <= MAX_PROVIDERS ? groupLines(paths, width) : [])
  ])
}

function locationLines(result: JobResult): string[] {
  return ['result:', ...resultLines(result).replace(/^/gm, '  ').split('\n')]
}

/** Reads breadth first, so that one huge directory does not hide the files above it. Follows no links, and skips Swarm's notes. */
async function listFiles(root: string): Promise<Listing> {
  const paths: string[] = []
  const folders = ['']
  for (const folder of folders)
    for await (const entry of await opendir(join(root, folder))) {
      if (paths.length + folders.length > MAX_ENTRIES) return { paths: paths.sort(), isComplete: false }
      if (folder === '' && NOTES.includes(entry.name)) continue
      const list = entry.isDirectory() ? folders : paths
      list.push(join(folder, entry.name))
    }
  return { paths: paths.sort(), isComplete: true }
}

/** A line for the files at the top, and one for each directory there. */
function groupLines(paths: readonly string[], width: number): string[] {
  const groups = [...Map.groupBy(paths, (path) => path.slice(0, path.indexOf('/') + 1))]
  groups.sort(([first], [second]) => (first < second ? -1 : 1))
  const lines = groups.slice(0, MAX_GROUPS).map(([folder, members]) => {
    const names = members.map((path) => plain(path.slice(folder.length)))
    const start = names.length === 1 || folder === '' ? `  ${plain(folder)}` : `  ${plain(folder)}: `
    return cut(start + fittingNames(names, MAX_NAMES, width - 1 - start.length), width - 1)
  })
  const hidden = groups.length - lines.length
  return hidden === 0 ? lines : [...lines, `  and ${count(hidden, 'more directory', 'more directories')}`]
}
