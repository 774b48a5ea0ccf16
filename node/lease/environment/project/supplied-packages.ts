/** Fetches packages only for a job that installs them. */
import { given } from '../../../core/given.ts'
import type { ProjectFile } from './declared.ts'
import type { ProgramNeeds } from './imports.ts'
import { type JobPackages, jobPackages } from './job-packages.ts'
import type { SupplyOptions } from './supplier.ts'

/** `jobPackages`, with what the requester can supply. Without `env` nothing is fetched. */
export async function suppliedPackages(
  file: ProjectFile,
  dir: string,
  needs: ProgramNeeds,
  wantsAll: boolean,
  { env, without }: Partial<SupplyOptions>
): Promise<(JobPackages & { isDynamic?: true; unfetched?: string[] }) | undefined> {
  const hasSources = file.packages.some(({ origin, indexes }) => origin ?? indexes?.pinned ?? indexes?.main)
  if (env === undefined || !hasSources) return jobPackages(file, dir, needs, wantsAll)
  const isDynamic = file.packages.some(({ origin }) => origin?.path === '.') || undefined
  // A script of the project needs its dependencies, whose names are not known here.
  const runsScript = isDynamic && [...needs.commands].some((name) => !/^(python[\d.]*|bash|sh)$/.test(name))
  if (!wantsAll && !runsScript && needsNothing(file, dir, needs)) return undefined
  const supplied = await (await import('./supplier.ts')).supply(file, dir, { env, without })
  const found = jobPackages(supplied, dir, needs, wantsAll)
  const unfetched = supplied.notes?.length ? [...new Set(supplied.notes)] : undefined
  return found && { ...found, ...given({ isDynamic, unfetched }) }
}

function needsNothing(file: ProjectFile, dir: string, needs: ProgramNeeds): boolean {
  try {
    return jobPackages(file, dir, needs, false) === undefined
  } catch {
    return false
  }
}
