/** What work reads or writes on other servers, and so may need a login for. */
import { isAbsolute } from 'node:path'
import { isBucketUrl, isUrl } from '../../files/buckets/address.ts'
import { jobInAddress } from '../../files/data/address.ts'
import { isHubAddress } from '../../files/models/address.ts'
import type { JobSources } from '../../jobs/job.ts'

export interface Sources {
  buckets: Array<{
    url: string
    isWritten: boolean
    /** Whether an earlier job may still have to write the objects. */
    mayBeEmpty: boolean
    /** Set for work that has begun, which stays with its server. */
    endpoint: string | undefined
  }>
  /** Files on web servers. */
  urls: string[]
  models: Array<{ address: string; hub?: string | undefined }>
  images: string[]
}

export function sourcesOf(jobs: readonly JobSources[]): Sources {
  const data = jobs.flatMap((job) => job.data ?? [])
  const paths = [...new Set(data.map(({ path = '' }) => path))]
  const written = jobs.flatMap(({ uploadTo }) => uploadTo?.url ?? [])
  const buckets = [...new Set([...paths.filter(isBucketUrl), ...written])]
  const mayBeEmpty =
    jobs.some(({ after = [] }) => after.length > 0) || paths.some((path) => jobInAddress(path) !== undefined)
  const setAt = (address: string): (typeof data)[number] | undefined => data.find(({ path }) => path === address)
  return {
    buckets: buckets.map((url) => ({
      url,
      isWritten: written.includes(url),
      mayBeEmpty,
      endpoint: setAt(url)?.endpoint
    })),
    urls: paths.filter((path) => isUrl(path) && !isBucketUrl(path)),
    models: paths.filter(isHubAddress).map((address) => ({ address, hub: setAt(address)?.hub })),
    images: [...new Set(jobs.flatMap(({ image }) => (image === undefined || isAbsolute(image) ? [] : image)))]
  }
}
