/** Warns before any workload uploads a file that an earlier job's result has outdated. */
import { readRecord } from '../apply/record.ts'
import { findOutdated, type Outdated, outdatedWarning, type Upload, withoutOwnOutputs } from '../apply/unapplied.ts'
import { plain } from '../format/text.ts'
import { type Sink, warn } from '../terminal/output.ts'

/** Returns the outdated files. */
export async function warnOfUnapplied(err: Sink, uploads: readonly Upload[]): Promise<Outdated[]> {
  const found: Outdated[][] = []
  // The node reports a directory that cannot be read.
  for (const upload of uploads.filter(({ dir }) => dir !== '')) found.push(await findOutdated(upload).catch(() => []))
  for (const warning of new Set(found.map(outdatedWarning))) if (warning !== undefined) warn(err, plain(warning))
  return found.flat()
}

/** For `--quiet`, once the job has ended. A nightly job that overwrites its own output must cause no mail. */
export function warnUnlessOwnOutputs(err: Sink, outdated: readonly Outdated[], dataDir: string, job: string): void {
  if (outdated.length === 0) return
  const record = readRecord(dataDir, job)
  const warning = outdatedWarning(record === undefined ? outdated : withoutOwnOutputs(outdated, record))
  if (warning !== undefined) warn(err, plain(warning))
}
