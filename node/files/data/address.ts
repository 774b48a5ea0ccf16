/**
 * Addresses of datasets that are not local files: `hf:OWNER/MODEL` for models, and `job:NAME` for the results of
 * earlier jobs.
 */
import { isHubAddress } from '../models/address.ts'
import { isUrl } from '../buckets/address.ts'

const JOB_PREFIX = 'job:'

/** Returns the job name or ID in a `job:` address, or undefined for any other address. */
export function jobInAddress(text: string): string | undefined {
  return text.startsWith(JOB_PREFIX) ? text.slice(JOB_PREFIX.length) : undefined
}

export function jobAddress(job: string): string {
  return `${JOB_PREFIX}${job}`
}

/** Whether a dataset address is a local file or folder. */
export function isLocalDataPath(text: string): boolean {
  return !isHubAddress(text) && !isUrl(text) && jobInAddress(text) === undefined
}
