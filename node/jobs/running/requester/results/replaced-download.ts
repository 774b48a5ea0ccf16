/** Notices when the directory of a job's download was removed, and a later job's result has taken its path. */
import type { JobId } from '../../../../../protocol/messages/messages.ts'
import type { History } from '../../../history/history.ts'

/** The later job whose result was downloaded to one of these folders, if there is one. */
export async function replacedBy(
  history: Pick<History, 'newestFirst'>,
  job: JobId,
  folders: readonly string[]
): Promise<JobId | undefined> {
  let later: JobId | undefined
  for await (const slice of history.newestFirst())
    for (const { view, record } of slice) {
      if (view.job === job) return later
      if (record?.unpacked.some(({ folder }) => folder !== '' && folders.includes(folder))) later ??= view.job
    }
  // The job has only just ended.
  return undefined
}
