/** Warns before any workload uploads a file that an earlier job's result has outdated. */
import { type Upload, unappliedWarning } from '../apply/unapplied.ts'
import { plain } from '../format/text.ts'
import { type Sink, warn } from '../terminal/output.ts'

export async function warnOfUnapplied(err: Sink, uploads: readonly Upload[]): Promise<void> {
  const warnings = new Set<string | undefined>()
  // The node reports a directory that cannot be read.
  for (const upload of uploads.filter(({ dir }) => dir !== ''))
    warnings.add(await unappliedWarning(upload).catch(() => undefined))
  for (const warning of warnings) if (warning !== undefined) warn(err, plain(warning))
}
