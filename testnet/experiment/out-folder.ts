/**
 * The folder for results. It is made and tried out before anything runs, so that hours of runs are not lost because
 * nothing can be written there.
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
const FILES = ['summary.json', 'metrics.csv', 'report.html', 'tables.tex', 'figures', 'inputs', 'manifest.json']

const OTHER = 'choose another directory with --out'

/**
 * Makes the folder if necessary, and checks that results can be written into it.
 * @param access throws if this user may not write to a path; tests pass their own, since root may write everywhere
 * @returns the folder's absolute path
 * @throws UsageError
 */
export async function prepareOutFolder(
  path: string,
  access = (each: string): void => accessSync(each, constants.W_OK)
): Promise<string> {
  const folder = resolve(path)
  let there = folder
  while (!existsSync(there)) there = dirname(there)
  if (!statSync(there).isDirectory()) throw new UsageError(`--out: ${there} is a file`, OTHER)
  const old = FILES.map((name) => join(folder, name)).filter((file) => existsSync(file))
  for (const each of [there, ...old]) {
    try {
      access(each)
    } catch (cause) {
      throw new UsageError(`--out: ${each} cannot be written to by this user`, OTHER, { cause })
    }
  }
  await makeFolder(folder).catch((cause: NodeJS.ErrnoException) => {
    throw new UsageError(`--out: ${cause.path} cannot be created (${cause.code})`, OTHER, { cause })
  })
  checkWritable(folder)
  return folder
}

/**
 * Makes and removes a folder as a trial. In file systems like /sys, permissions let root write, and writing fails all
 * the same.
 */
function checkWritable(folder: string): void {
  try {
    rmdirSync(mkdtempSync(join(folder, '.swarm-')))
  } catch (cause) {
    const { code } = cause as NodeJS.ErrnoException
    throw new UsageError(`--out: cannot write to ${folder} (${code})`, OTHER, { cause })
  }
}

/**
 * Moves the files of an earlier experiment into `earlier/TIME` below the folder, unless its summary is the same as the
 * new one.
 * @returns the folder that now has them, if any were moved
 */
export function moveEarlierResults(folder: string, summary: string): string | undefined {
  const old = join(folder, 'summary.json')
  if (!existsSync(old) || readFileSync(old, 'utf8') === summary) return undefined
  const stamp = statSync(old).mtime.toISOString().replaceAll(':', '')
  const aside = join(folder, 'earlier', stamp)
  mkdirSync(aside, { recursive: true })
  for (const name of FILES) if (existsSync(join(folder, name))) renameSync(join(folder, name), join(aside, name))
  return aside
}
