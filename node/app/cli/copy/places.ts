/** Parses the source and destination of `swarm job copy`, one of which is `JOB:PATH`. */
import { existsSync } from 'node:fs'
import { basename, posix, resolve } from 'node:path'
import { WORKLOAD_NAME_PATTERN } from '../../../workloads/base/workload-folder.ts'
import { UsageError } from '../../command/errors.ts'

export interface CopyPaths {
  /** The job's ID or name, as the user typed it. */
  job: string
  /** The path inside the job. Empty means its working directory. */
  remote: string
  /** The path on this machine. */
  local: string
  isDownload: boolean
}

const HINT =
  'use `swarm job copy JOB:PATH LOCAL` or `swarm job copy LOCAL JOB:PATH`; write a local file name that contains a colon as ./a:b'

/**
 * As with `scp`, a colon before the first slash ends the job's name. An argument is still a local path if that prefix
 * is not a valid job name, or if the file exists locally and the other argument is in a job.
 * @param existsLocally whether this path exists on this machine
 */
export function parseCopyPaths(
  from: string,
  to: string,
  existsLocally: (path: string) => boolean = existsSync
): CopyPaths {
  const source = splitJob(from)
  const dest = splitJob(to)
  if (dest !== undefined && (source === undefined || existsLocally(from)))
    return { ...dest, local: from, isDownload: false }
  if (source !== undefined && (dest === undefined || existsLocally(to)))
    return { ...source, local: to, isDownload: true }
  if (source === undefined) throw new UsageError('neither path is in a job', HINT)
  throw new UsageError(
    `there is no local file ${from}, and files cannot be copied between jobs`,
    'copy them to this machine first'
  )
}

function splitJob(text: string): { job: string; remote: string } | undefined {
  const colon = text.indexOf(':')
  const job = text.slice(0, Math.max(0, colon))
  return WORKLOAD_NAME_PATTERN.test(job) ? { job, remote: text.slice(colon + 1) } : undefined
}

/**
 * The name that a download gets inside an existing directory. It comes from the user's argument, never from the
 * provider, which could otherwise choose `.bashrc`. As with `cp -r`, `out/.` means the directory's contents, and
 * returns `.`.
 */
export function copyName({ job, remote }: Pick<CopyPaths, 'job' | 'remote'>): string {
  if (/\/\.\/*$/.test(remote)) return '.'
  const name = posix.basename(remote).replace(/^[$~]+/, '')
  return ['', '.', '..'].includes(name) ? job : name
}

/** Like `copyName`, for an upload. */
export function uploadName(local: string): string {
  return basename(local) === '.' ? '.' : basename(resolve(local))
}
