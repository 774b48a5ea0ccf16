/** Decides whether a job is strict: it then stops or fails on every known difference from the local run. */
import type { Config } from '../../core/config/index.ts'

/** The job's field wins over the setting, which is on by default. */
export function resolveStrict(job: { strict?: boolean | undefined }, config: Pick<Config, 'strict'>): boolean {
  return job.strict ?? config.strict
}
