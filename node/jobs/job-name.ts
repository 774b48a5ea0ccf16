/** Finds the job that a name means. The node and the CLI both use this module. */
import { basename } from 'node:path'
import type { ListedJob } from './job.ts'

/** An argument such as `600` or `1h`, after which jobs were named up to 0.5.0. */
export const NUMERIC_ARGUMENT = /^[\d.]+[smhd]?$/

type NamedJob = Pick<ListedJob, 'name' | 'command' | 'parent'>

/**
 * The latest job that 0.5.0 would have given this name: `600` also means `sleep 600`, which is now named `sleep`.
 * @param named the latest job that has the name itself. It takes precedence, unless that is its old default name
 * @param search lists the jobs whose name or command contains `name`, newest first
 */
export async function byFormerName<Job extends NamedJob>(
  name: string,
  named: NamedJob | undefined,
  search: () => Promise<Job[]>
): Promise<Job | undefined> {
  if (!NUMERIC_ARGUMENT.test(name) || (named !== undefined && !hasFormerName(named, name))) return undefined
  return (await search()).find((job) => hasFormerName(job, name))
}

/** Whether a job has a default name, which was this number up to 0.5.0. */
export function hasFormerName({ name, command, parent }: NamedJob, number: string): boolean {
  const [program, argument] = command.filter((word) => !word.startsWith('-')).map((word) => basename(word))
  return (
    parent === undefined && NUMERIC_ARGUMENT.test(number) && argument === number && [program, number].includes(name)
  )
}
