/** Notices a checkout after which the project is no longer the one from which a job started. */
import { join } from 'node:path'
import { nameOf } from '../../files/archive/byte-names.ts'
import { askGit, isRepository } from '../../files/archive/git-repository.ts'
import { statOf, versionOf } from '../../files/tree/disk.ts'
import { isAsSent, readBaseline } from './baseline.ts'
import { type JobRecord, rootOf } from './record.ts'

/** The commit of a detached HEAD, and empty without a repository. */
export function branchOf(root: string): string {
  if (!isRepository(root)) return ''
  const head = askGit(root, 'symbolic-ref', '--quiet', 'HEAD') ?? askGit(root, 'rev-parse', 'HEAD')
  return head?.toString().trim() ?? ''
}

/** Whether another branch is checked out, and that has changed a file which the job got. */
export async function hasSwitchedBranch(dataDir: string, record: JobRecord): Promise<boolean> {
  const root = rootOf(record)
  const { branch = '' } = record
  if (branch === '' || branchOf(root) === branch) return false
  const baseline = readBaseline(dataDir, record.job)
  const differences = askGit(root, 'diff-tree', '-r', '-z', '--name-only', branch, 'HEAD', '--')
  // Without the earlier branch, any change may be that of the checkout.
  const paths = differences && nameOf(differences).split('\0').slice(0, -1)
  for (const path of paths?.map((name) => join(root, name)) ?? baseline.keys()) {
    const sent = baseline.get(path)
    const info = statOf(path)
    if (sent === undefined ? baseline.size === 0 : info === undefined) return true
    if (sent !== undefined && info !== undefined && !isAsSent(sent, info, await versionOf(path, info))) return true
  }
  return false
}
