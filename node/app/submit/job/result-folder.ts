/** Reads `--output`: where a job's results go. */
import { statSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { homeFolder } from '../../../core/disk/user-folders.ts'
import { UsageError } from '../../command/errors.ts'
import { isUrl, parseBucketUrl, redactedUrl } from '../../../files/buckets/address.ts'
import { RESULTS_FOLDER } from '../../../files/ignored-results.ts'

/** Where the results of the dashboard's jobs go. */
export function homeResults(): string {
  return join(homeFolder(process.env), RESULTS_FOLDER)
}

/**
 * The absolute path of the results directory. Default: `swarm-results/NAME-TIME` in the current directory.
 * @throws UsageError if the path is a file
 */
export function outputFolder(
  outputFlag: string | undefined,
  name: string,
  now: Date,
  flag = '--output',
  baseDir = '.'
): string {
  if (outputFlag !== undefined && isUrl(outputFlag))
    throw new UsageError(
      `${flag}: maps, pipelines and studies cannot write to ${redactedUrl(outputFlag)}`,
      'name a directory, and upload it afterward with `aws s3 sync` or rclone'
    )
  const stamp = now.toISOString().slice(0, 19).replaceAll(/[-:]/g, '').replace('T', '-')
  const folder = resolve(baseDir, outputFlag ?? join(RESULTS_FOLDER, `${name}-${stamp}`))
  const stats = statSync(folder, { throwIfNoEntry: false })
  if (stats === undefined || stats.isDirectory()) return folder
  throw new UsageError(`${flag}: ${folder} is a file`, 'specify a directory; it is created if it does not exist')
}

/**
 * A job's result destination. Results for a bucket are staged in the default directory.
 * @throws UsageError, BucketError
 */
export function jobOutput(
  outputFlag: string | undefined,
  name: string,
  flag: string,
  baseDir?: string
): { output: string; uploadTo?: { url: string } } {
  if (outputFlag === undefined || !isUrl(outputFlag))
    return { output: outputFolder(outputFlag, name, new Date(), flag, baseDir) }
  parseBucketUrl(outputFlag)
  return { output: outputFolder(undefined, name, new Date(), flag, baseDir), uploadTo: { url: outputFlag } }
}
