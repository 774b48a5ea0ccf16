/** What work reads or writes on other servers, and so may need a login for. */
import { isAbsolute } from 'node:path'
import { isBucketUrl, isUrl } from '../../files/buckets/address.ts'
import { isHubAddress } from '../../files/models/address.ts'
import type { JobSources } from '../../jobs/job.ts'

export interface Sources {
  buckets: Array<{ url: string; isWritten: boolean }>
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
  return {
    buckets: buckets.map((url) => ({ url, isWritten: written.includes(url) })),
    urls: paths.filter((path) => isUrl(path) && !isBucketUrl(path)),
    models: paths
      .filter(isHubAddress)
      .map((address) => ({ address, hub: data.find(({ path }) => path === address)?.hub })),
    images: [...new Set(jobs.flatMap(({ image }) => (image === undefined || isAbsolute(image) ? [] : image)))]
  }
}
