/** Reads the two places of `swarm job copy`: one of them is `JOB:PATH`. */
import { existsSync } from 'node:fs'
import { basename, posix, resolve } from 'node:path'
import { PROGRAM_NAME } from '../../../workloads/base/workload-folder.ts'
import { UsageError } from '../../command/errors.ts'

/** What is copied where. */
export interface CopyPlaces {
  /** The job as its user named it. */
  job: string
  /** Inside the job. Empty for the folder in which its program runs. */
  remote: string
  /** On this machine. */
  local: string
  isDownload: boolean
}

const HINT =
  'use `swarm job copy JOB:PATH LOCAL` or `swarm job copy LOCAL JOB:PATH`; write a local file name that contains a colon as ./a:b'

/**
 * As with `scp`, a colon before the first slash ends the name of the job. A name that no job can have is a part of a file's name,
 * and so is one of a file that is here, if the other place is in a job.
 * @param isHere whether there is a file or folder with this name on this machine
 */
export function parsePlaces(from: string, to: string, isHere: (path: string) => boolean = existsSync): CopyPlaces {
  const source = splitJob(from)
  const dest = splitJob(to)
  if (dest !== undefined && (source === undefined || isHere(from))) return { ...dest, local: from, isDownload: false }
  if (source !== undefined && (dest === undefined || isHere(to))) return { ...source, local: to, isDownload: true }
  if (source === undefined) throw new UsageError('neither path is in a job', HINT)
  throw new UsageError(
    `there is no local file ${from}, and files cannot be copied between jobs`,
    'copy them to this machine first'
  )
}

function splitJob(text: string): { job: string; remote: string } | undefined {
  const colon = text.indexOf(':')
  const job = text.slice(0, Math.max(0, colon))
  return PROGRAM_NAME.test(job) ? { job, remote: text.slice(colon + 1) } : undefined
}

/**
 * The name of a copy in a folder that exists. It comes from what the user typed and never from the provider, who could
 * otherwise choose `.bashrc`. As with `cp -r`, `out/.` asks for the folder's contents, whose name is `.`.
 */
export function copyName({ job, remote }: Pick<CopyPlaces, 'job' | 'remote'>): string {
  if (/\/\.\/*$/.test(remote)) return '.'
  const name = posix.basename(remote).replace(/^[$~]+/, '')
  return ['', '.', '..'].includes(name) ? job : name
}

/** The same for a file or folder of this machine. */
export function uploadName(local: string): string {
  return basename(local) === '.' ? '.' : basename(resolve(local))
}
