/** Detects when a job's download directory was removed and a later job's result now occupies its path. */
import type { JobId } from '../../../../../protocol/messages/messages.ts'
import type { JobFiles } from '../../../../files/transfer/job-files.ts'
import type { History } from '../../../history/history.ts'

/** The later job whose result was downloaded to one of these folders, if there is one. */
export async function replacedBy(
  history: Pick<History, 'newestFirst'>,
  job: JobId,
  folders: readonly string[]
): Promise<JobId | undefined> {
  let laterJob: JobId | undefined
  for await (const batch of history.newestFirst())
    for (const { view, record } of batch) {
      if (view.job === job) return laterJob
      if (record?.unpacked.some(({ folder }) => folder !== '' && folders.includes(folder))) laterJob ??= view.job
    }
  // The job ended so recently that it is not in the history yet.
  return undefined
}

export async function isOverwritten(
  { files, history }: { files: JobFiles; history: History },
  job: JobId
): Promise<boolean> {
  const record = files.get(job) ?? (await history.get(job))?.record
  const folders = record?.unpacked.map(({ folder }) => folder) ?? []
  return (await replacedBy(history, job, folders)) !== undefined
}
