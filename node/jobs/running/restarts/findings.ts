/** Compares the results of a job's members after a restart or a loss: which files are there twice, and which are lost. */
import { posix } from 'node:path'
import { parseVersion, resultPathOf } from '../../../files/storage/backup-list.ts'
import type { TornFile } from '../../../files/transfer/job-files.ts'
import { RESTORED_NOTE } from '../../../files/transfer/result-notes.ts'
import { isByProduct } from '../../../files/transfer/unshared/by-products.ts'
import type { MissingFile, ResultFolder } from './folder.ts'

const MAX_NAMED = 10

/** Ray Data's files have the ID of their write, and the number of their task. */
export function isRayDataFile(path: string): boolean {
  return /_[0-9a-f]{32}_\d{6}[^/]*$/.test(path)
}

/**
 * The files to remove from each folder: restored ones that an earlier folder has, or that any member has changed or
 * deleted, and at last the notes.
 * @param replacedByLost the versions that lost workers had changed or deleted
 */
export function findSurplus(folders: readonly ResultFolder[], replacedByLost: readonly string[]): string[][] {
  const settled = new Set([
    ...replacedByLost,
    ...folders.flatMap(({ notes }) => notes.flatMap(({ replaced }) => replaced))
  ])
  return folders.map(({ paths, notes }) => {
    const surplus = new Set<string>()
    for (const { prefix, unchanged } of notes)
      for (const [path, version] of Object.entries(unchanged)) {
        if (!paths.has(prefix + path)) continue
        if (settled.has(version)) surplus.add(prefix + path)
        settled.add(version)
      }
    for (const { prefix } of notes) surplus.add(prefix + RESTORED_NOTE)
    return [...surplus]
  })
}

/**
 * Where rows may repeat: directories, which end in `/`, with files of Ray Data from several attempts, and restored files
 * to which several members have appended.
 */
export function findAppended(folders: readonly ResultFolder[], surplus: readonly string[][]): string[] {
  const files = folders.flatMap(({ paths, notes: [note] }, at) => {
    const removed = new Set(surplus[at])
    return [...paths]
      .filter((path) => isRayDataFile(path) && !removed.has(path))
      .map((path) => ({ directory: `${posix.dirname(path)}/`, version: note?.unchanged[path] }))
  })
  const directories = [...Map.groupBy(files, ({ directory }) => directory)].flatMap(([directory, all]) =>
    new Set(all.map(({ version }) => version && parseVersion(version).attempt)).size > 1 ? directory : []
  )
  const versions = folders.flatMap(({ notes }) => notes.flatMap(({ appended }) => appended))
  const forked = [...Map.groupBy(versions, String)].flatMap(([version, all]) =>
    all.length > 1 ? resultPathOf(parseVersion(version).savedPath) : []
  )
  return [...directories, ...forked.filter((path) => !isByProduct(path))].sort().slice(0, MAX_NAMED)
}

/** The restored files that were open in their backup and that nobody wrote again, the harmful ones first. */
export function findTorn(folders: readonly ResultFolder[], surplus: readonly string[][]): TornFile[] {
  const found = folders.flatMap(({ notes }, at) =>
    notes.flatMap(({ prefix, unchanged, torn }) =>
      Object.entries(unchanged)
        .filter(([path, version]) => torn[version] !== undefined && !surplus[at]?.includes(prefix + path))
        .map(([path, version]) => ({ path, isHarmless: torn[version] === 'lines' || isByProduct(path) }))
    )
  )
  return found.sort((a, b) => Number(a.isHarmless) - Number(b.isHarmless)).slice(0, MAX_NAMED)
}

/** The files that a backup left out, and that no member has written again. */
export function findNotRestored(folders: readonly ResultFolder[]): MissingFile[] {
  const [first = [], ...others] = folders.flatMap(({ notes }) =>
    notes.filter(({ prefix }) => prefix === '').map(({ missing }) => missing)
  )
  const lacking = others.map((missing) => new Set(missing.map(({ path }) => path)))
  return first.filter(({ path }) => lacking.every((paths) => paths.has(path)))
}

/** The directories of these files, as the program knows them. Empty if there are none. */
export function directoriesOf(missing: readonly MissingFile[]): string {
  const named = [...new Set(missing.map(({ directory }) => directory))].sort()
  const more = named.length > MAX_NAMED ? ` and ${named.length - MAX_NAMED} more` : ''
  return named.slice(0, MAX_NAMED).map(shownDirectory).join(', ') + more
}

function shownDirectory(directory: string): string {
  const path =
    directory.split('/')[0] === 'output'
      ? posix.join('$SWARM_OUTPUT', resultPathOf(directory))
      : resultPathOf(directory)
  return path === '' ? 'the working directory' : `${path}/`
}
