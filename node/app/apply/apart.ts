/** Finds why a result is not applied unasked: the project is no longer the one from which its job started. */
import { join } from 'node:path'
import { askGit, isRepository } from '../../files/archive/git-repository.ts'
import { namesIn, statOf, versionOf } from '../../files/tree/disk.ts'
import { isWithin } from '../../machine/privileged/host/within.ts'
import { LargeFiles } from './large-files.ts'
import { isInCache } from './loading.ts'
import { entriesOf } from './places.ts'
import { type JobRecord, openRecords, rootOf } from './record.ts'

export type Apart = { reason: 'branch' } | { reason: 'overlap'; job: string; path: string }

/** Empty without a repository, and for a detached HEAD. */
export function branchOf(root: string): string {
  return isRepository(root) ? (askGit(root, 'symbolic-ref', '--quiet', 'HEAD')?.toString().trim() ?? '') : ''
}

/** @param folders the real path of each member's result */
export async function whyApart(
  dataDir: string,
  record: JobRecord,
  folders: readonly string[]
): Promise<Apart | undefined> {
  const isOnBranch = branchOf(rootOf(record)) === record.branch
  // This job has started from another's files if they were applied before.
  const others = openRecords(dataDir, rootOf(record)).filter(
    ({ output, settledAt = Infinity }) => output !== record.output && settledAt >= record.submittedAt
  )
  if (isOnBranch && others.length === 0) return undefined
  const own = filesIn(folders, record)
  if (own.size === 0) return undefined
  if (!isOnBranch) return { reason: 'branch' }
  const large = new LargeFiles(dataDir)
  for (const other of others) {
    for (const [path, from] of filesIn(membersOf(other), other)) {
      const ownFrom = own.get(path)
      if (ownFrom !== undefined && (await differ(ownFrom, from, large)))
        return { reason: 'overlap', job: other.job, path }
    }
  }
  return undefined
}

/** Empty until its result arrives. The later of two jobs then finds the overlap. */
export function membersOf({ output }: JobRecord): string[] {
  const names = statOf(output)?.isDirectory() === true ? namesIn(output) : []
  return names.map((name) => join(output, name)).filter((path) => statOf(path)?.isDirectory())
}

/** Where the result has each file of the project. */
function filesIn(folders: readonly string[], record: JobRecord): Map<string, string> {
  const files = new Map<string, string>()
  const git = join(record.project, '.git')
  for (const folder of folders)
    for (const { path, from, info } of entriesOf(folder, record)) {
      const isOwn = isWithin(path, record.project) && !isWithin(path, git)
      if (isOwn && info?.isDirectory() === false && !isInCache(path.slice(record.project.length))) files.set(path, from)
    }
  return files
}

async function differ(own: string, other: string, large: LargeFiles): Promise<boolean> {
  const moved = large.movedFrom(other)
  if (moved === undefined && statOf(own)?.size !== statOf(other)?.size) return true
  return (await versionOf(own)) !== (moved?.version ?? (await versionOf(other)))
}
