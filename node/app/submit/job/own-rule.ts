/** `--only` applies to all jobs of a file, so it must not loosen one job's own restriction. */
import { stricterOf } from '../../../core/text/only.ts'
import { UsageError } from '../../command/errors.ts'

/** Applies the stricter of `--only` and the job's own rule, located at `label`. @throws UsageError if they conflict */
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
