/**
 * The results directory. It is created and tested before anything runs, so that hours of work are not lost because it
 * is not writable.
 */
import {
  accessSync,
  constants,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  renameSync,
  rmdirSync,
  statSync
} from 'node:fs'
import { dirname, join, resolve } from 'node:path'
import { UsageError } from '../../node/app/command/errors.ts'
import { makeFolder } from '../../node/core/disk/folder.ts'

/** Files and folders that an experiment writes. */
const RESULT_NAMES = ['summary.json', 'metrics.csv', 'report.html', 'tables.tex', 'figures', 'inputs', 'manifest.json']

const JOBS_HEADER = 'cell,seed,'

const OTHER_DIR_HINT = 'choose another directory with --out'

/**
 * Creates the directory if needed, and checks that it is writable.
 * @param access throws if this user cannot write to a path. Tests inject their own, since root can write everywhere.
 * @returns the directory's absolute path
 * @throws UsageError
 */
export async function prepareOutFolder(
  path: string,
  access = (each: string): void => accessSync(each, constants.W_OK)
): Promise<string> {
  const folder = resolve(path)
  let existingAncestor = folder
  while (!existsSync(existingAncestor)) existingAncestor = dirname(existingAncestor)
  if (!statSync(existingAncestor).isDirectory())
    throw new UsageError(`--out: ${existingAncestor} is a file`, OTHER_DIR_HINT)
  const existingResults = RESULT_NAMES.map((name) => join(folder, name)).filter((file) => existsSync(file))
  for (const each of [existingAncestor, ...existingResults]) {
    try {
      access(each)
    } catch (cause) {
      throw new UsageError(`--out: ${each} cannot be written to by this user`, OTHER_DIR_HINT, { cause })
    }
  }
  await makeFolder(folder).catch((cause: NodeJS.ErrnoException) => {
    throw new UsageError(`--out: ${cause.path} cannot be created (${cause.code})`, OTHER_DIR_HINT, { cause })
  })
  checkWritable(folder)
  return folder
}

/**
 * Tests for write access by creating and removing a directory. On file systems like /sys, writes fail even though the
 * permissions allow root to write.
 */
function checkWritable(folder: string): void {
  try {
    rmdirSync(mkdtempSync(join(folder, '.swarm-')))
  } catch (cause) {
    const { code } = cause as NodeJS.ErrnoException
    throw new UsageError(`--out: cannot write to ${folder} (${code})`, OTHER_DIR_HINT, { cause })
  }
}

/**
 * Moves an earlier experiment's files to the subdirectory `earlier/TIME`, unless its summary equals the new one.
 * @returns the backup directory, if anything was moved
 */
export function moveEarlierResults(folder: string, summary: string): string | undefined {
  const oldSummaryPath = join(folder, 'summary.json')
  if (!existsSync(oldSummaryPath) || readFileSync(oldSummaryPath, 'utf8') === summary) return undefined
  const stamp = statSync(oldSummaryPath).mtime.toISOString().replaceAll(':', '')
  const backupDir = join(folder, 'earlier', stamp)
  mkdirSync(backupDir, { recursive: true })
  for (const name of hasForeignJobs(folder) ? RESULT_NAMES : [...RESULT_NAMES, 'jobs.csv'])
    if (existsSync(join(folder, name))) renameSync(join(folder, name), join(backupDir, name))
  return backupDir
}

/** Whether the directory has a `jobs.csv` that no experiment wrote. With `--out .`, it may be the user's trace. */
export function hasForeignJobs(folder: string): boolean {
  const path = join(folder, 'jobs.csv')
  return existsSync(path) && !readFileSync(path, 'utf8').startsWith(JOBS_HEADER)
}
