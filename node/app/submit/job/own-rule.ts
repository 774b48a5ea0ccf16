/** `--only` applies to all jobs of a file, so it must not widen the rule that the file gives to one of them. */
import { stricterOf } from '../../../core/text/only.ts'
import { UsageError } from '../../command/errors.ts'

/** The flags for that job. @param label where its rule is written @throws UsageError if neither rule is stricter */
export function withOwnRule<F extends { only?: string | undefined }>(
  flags: F,
  own: string | number | undefined,
  label: string
): F {
  if (flags.only === undefined || own === undefined) return flags
  const only = stricterOf(flags.only, String(own))
  if (only === undefined)
    throw new UsageError(`${label}: ${own} conflicts with --only ${flags.only}`, 'change or remove one of them')
  return { ...flags, only }
}
