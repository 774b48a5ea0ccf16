/** Converts what a job's record says about the results that stay on their providers. */
import type { JobRecord, UnpackedOutput } from '../../files/transfer/job-files.ts'
import type { HistoryEntry } from '../history/history.ts'
import { type Migration, rewriteRecords } from './migration.ts'

export async function convertOutputs({ store }: Pick<Migration, 'store'>): Promise<void> {
  await rewriteRecords(store.jobs, 'j-', currentRecord)
  await rewriteRecords<HistoryEntry>(store.history, 'at/', (entry) => ({
    ...entry,
    record: entry.record && currentRecord(entry.record)
  }))
}

function currentRecord(record: JobRecord): JobRecord {
  return { ...record, unpacked: record.unpacked.map(currentOutput) }
}

/** Up to 0.8.0, such a result had no modes and empty directories, and `leftOut` named them. A downloaded copy has both. */
function currentOutput(output: UnpackedOutput & { kept?: { leftOut?: string[] } }): UnpackedOutput {
  if (output.kept?.leftOut === undefined) return output
  const { leftOut, ...kept } = output.kept
  const missing = output.folder === '' ? leftOut.map((note) => `the metadata of ${note}`) : []
  const leftBehind = [missing, output.leftBehind ?? []].flat().join('; ')
  return { ...output, kept, ...(leftBehind !== '' && { leftBehind }) }
}
