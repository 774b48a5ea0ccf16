/** How data sets are named that are no files of this machine: models by `hf:OWNER/MODEL`, results of earlier jobs by `job:NAME`. */
import { isHubAddress } from '../models/address.ts'
import { isUrl } from '../buckets/address.ts'

const JOB = 'job:'

/** The name or id of the job whose result is meant. Undefined for everything else. */
export function jobInAddress(text: string): string | undefined {
  return text.startsWith(JOB) ? text.slice(JOB.length) : undefined
}

export function jobAddress(job: string): string {
  return `${JOB}${job}`
}

/** Whether a data set is a file or folder of this machine. */
export function isPlace(text: string): boolean {
  return !isHubAddress(text) && !isUrl(text) && jobInAddress(text) === undefined
}
