/**
 * `--only` limits the providers that may run a job. The flag applies to all jobs of a file, so it must not loosen the
 * `only` rule of a single job.
 */
import { keptWithin } from '../../../core/text/only.ts'
import { UsageError } from '../../command/errors.ts'

/**
 * Applies the stricter of `--only` and the job's own rule. `label` locates that rule in error messages.
 * @throws UsageError if they conflict
 */
export function withStricterOnly<F extends { only?: string | undefined }>(
  flags: F,
  jobRule: string | number | undefined,
  label: string
): F {
  if (flags.only === undefined || jobRule === undefined) return flags
  const only = keptWithin(flags.only, String(jobRule)) ?? keptWithin(String(jobRule), flags.only)
  if (only === undefined)
    throw new UsageError(`${label}: ${jobRule} conflicts with --only ${flags.only}`, 'change or remove one of them')
  return { ...flags, only }
}
