/** A job's result directory, which is excluded from Git and from the uploads of later jobs. */
import { readdirSync, statSync, writeFileSync } from 'node:fs'
import { dirname, isAbsolute, join, relative, resolve } from 'node:path'
import { makeFolder } from '../../../core/disk/folder.ts'
import { UsageError } from '../../command/errors.ts'
import { isUrl, parseBucketUrl, shownUrl } from '../../../files/buckets/address.ts'
import { realPathOf } from '../../../files/data/disk-files.ts'

/** The default parent of result directories, relative to the current directory. */
const RESULTS_FOLDER = 'swarm-results'

/**
 * The absolute path of the folder for results. Default: `swarm-results/NAME-TIME` in the current folder.
 * @throws UsageError if there is a file with this name
 */
export function outputFolder(
  given: string | undefined,
  name: string,
  now: Date,
  flag = '--output',
  from = '.'
): string {
  if (given !== undefined && isUrl(given))
    throw new UsageError(
      `${flag}: maps, pipelines and studies cannot write to ${shownUrl(given)}`,
      'name a directory, and upload it afterward with `aws s3 sync` or rclone'
    )
  const stamp = now.toISOString().slice(0, 19).replaceAll(/[-:]/g, '').replace('T', '-')
  const folder = resolve(from, given ?? join(RESULTS_FOLDER, `${name}-${stamp}`))
  const stats = statSync(folder, { throwIfNoEntry: false })
  if (stats === undefined || stats.isDirectory()) return folder
  throw new UsageError(`${flag}: ${folder} is a file`, 'specify a directory; it is created if it does not exist')
}

/**
 * A job's result destination. Results for a bucket are staged in the default directory. @throws UsageError, BucketError
 */
export function jobOutput(
  given: string | undefined,
  name: string,
  flag: string,
  from?: string
): { output: string; uploadTo?: { url: string } } {
  if (given === undefined || !isUrl(given)) return { output: outputFolder(given, name, new Date(), flag, from) }
  parseBucketUrl(given)
  return { output: outputFolder(undefined, name, new Date(), flag, from), uploadTo: { url: given } }
}

/**
 * Makes the folder and puts a `.gitignore` into it, or into `swarm-results` as a whole. A folder that already holds something
 * stays as it is.
 * @param output absolute
 * @param packed the working directory; a folder outside of it is in no archive and needs no `.gitignore`
 * @param from the current folder
 */
export async function keepOutOfArchives(output: string, packed: string, from = '.'): Promise<void> {
  const shared = resolve(from, RESULTS_FOLDER)
  const folder = dirname(output) === shared ? shared : output
  // A link that leads out may be one that a confined node has planted.
  if (folder !== shared && !(isBelow(folder, packed) && isBelow(await realPathOf(folder), await realPathOf(packed))))
    return
  try {
    await makeFolder(folder)
    if (readdirSync(folder).length === 0) writeFileSync(join(folder, '.gitignore'), '*\n', { flag: 'wx' })
  } catch {
    // If the folder cannot be written, the node refuses the job and says what to do.
  }
}

function isBelow(folder: string, top: string): boolean {
  const path = relative(top, folder)
  return path !== '' && !path.startsWith('..') && !isAbsolute(path)
}
