/** Checks a job's buckets at submission, and uploads its result again on request. */
import { mkdtemp, rm } from 'node:fs/promises'
import { join } from 'node:path'
import { refused } from '../../../files/buckets/errors.ts'
import { isBucketUrl } from '../../../files/buckets/address.ts'
import type { Location } from '../../../files/buckets/logins.ts'
import type { ResultUpload } from '../../../files/transfer/job-files.ts'
import type { JobResult, JobSubmission } from '../../job.ts'
import type { NodeParts } from '../parts.ts'

/** Resolves the endpoints of a job's URLs, and checks that its results can be written. @throws BucketError */
export async function withBuckets(
  submission: JobSubmission,
  { buckets }: Pick<NodeParts, 'buckets'>
): Promise<JobSubmission> {
  const data = (submission.data ?? []).map((set) => {
    const { path: url = '', endpoint } = set
    return isBucketUrl(url) ? { ...set, endpoint: buckets.locate({ url, endpoint }).endpoint } : set
  })
  if (submission.uploadTo === undefined) return { ...submission, data }
  if (submission.result !== undefined && submission.result !== 'here' && submission.result !== 'both')
    throw refused('a result that stays on its provider cannot be uploaded to a bucket: use --result both')
  const uploadTo = buckets.locate(submission.uploadTo)
  if (submission.dryRun !== true) await buckets.checkWritable(uploadTo)
  return { ...submission, data, uploadTo }
}

/**
 * Unpacks a fresh copy of a result and uploads it. The downloaded folder may have been edited, or the result may still
 * be on its provider.
 */
export async function uploadAgain(
  { blobs, buckets, resultUploads }: Pick<NodeParts, 'blobs' | 'buckets' | 'resultUploads'>,
  to: Location,
  unpack: (folder: string) => Promise<JobResult>
): Promise<ResultUpload> {
  const location = buckets.locate(to)
  await buckets.checkWritable(location)
  // If the node crashes, the blob store deletes this directory.
  const folder = await mkdtemp(join(blobs.dir, '.uploading-'))
  try {
    const { job, outcome, providers } = await unpack(folder)
    // If a job lost a provider, the remaining outputs can still be uploaded. The result still reports the loss.
    const remaining = providers.filter(({ missing, sizeBytes }) => !missing || sizeBytes > 0)
    return await resultUploads.upload(job, location, outcome.cause === 'succeeded' ? providers : remaining)
  } finally {
    await rm(folder, { recursive: true, force: true })
  }
}
