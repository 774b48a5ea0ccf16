/** What a node's jobs still read from servers and from its disk, or write to servers. */
import { MAX_RETENTION_MS } from '../../../protocol/limits.ts'
import { unlessMissing } from '../../core/disk/missing.ts'
import { imageNameText, parsePinnedAddress } from '../../files/images/name.ts'
import type { JobFiles } from '../../files/transfer/job-files.ts'
import { JobPhase, type JobSources, type JobView } from '../job.ts'
import { readDeferred } from './requester/deferred-submission.ts'

export async function sourcesInUse(views: readonly JobView[], files: JobFiles, wallMs: number): Promise<JobSources[]> {
  const sources: JobSources[] = []
  for (const { job, phase, waitsFor, endedAt = 0, mayGetFiles } of views) {
    // Before the record, which takes over its sources when the job is offered.
    const deferred =
      phase === JobPhase.ended ? undefined : await readDeferred(files.deferredDir(job)).catch(unlessMissing)
    if (deferred !== undefined) sources.push(deferred)
    const { data = [], image, upload } = files.get(job) ?? {}
    const uploadTo = upload?.problem === undefined ? undefined : upload
    if (phase !== JobPhase.ended) {
      const name = parsePinnedAddress(image?.root ?? '')
      // Until the job is offered, its snapshot has the same datasets, and knows which results may change them.
      const sets = (deferred !== undefined && waitsFor !== undefined ? [] : data).map(
        ({ root, hub, copy, except }) => ({ path: root, hub, copy, except })
      )
      sources.push({ data: sets, image: name && imageNameText(name), uploadTo })
    } else if (mayGetFiles === true && wallMs < endedAt + MAX_RETENTION_MS) sources.push({ uploadTo })
  }
  return sources
}
