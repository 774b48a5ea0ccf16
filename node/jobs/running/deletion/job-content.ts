/** Deletes what belongs to one job alone: its files, and its text in the store and the logs. */
import { readdir } from 'node:fs/promises'
import { join } from 'node:path'
import { withoutVolatile } from '../../../../protocol/peer.ts'
import type { RequestedJob } from '../../../../protocol/provider/redact.ts'
import { isPresent, unlessMissing } from '../../../core/disk/missing.ts'
import { syncAll } from '../../../core/disk/sync.ts'
import { redactFile } from '../../../core/events/redact.ts'
import { jobName } from '../../../lease/work/names.ts'
import { emptyTrash } from '../../../machine/privileged/host/remove-folder.ts'
import { hasJobFiles, stateDirs } from '../../../machine/privileged/levels/job-files.ts'
import { isConfined } from '../../../machine/privileged/monitor/confined.ts'
import { monitorConnection } from '../../../machine/privileged/monitor/rpc/connection.ts'
import type { JobClaim } from '../../hosted/claims.ts'
import { workFolder } from '../host/host.ts'
import { type DeletionParts, deletionPendingError } from './parts.ts'

/** Deletes outputs, logs and checkpoints, and checks that the sandboxes are gone. */
export async function deleteFiles(
  parts: DeletionParts,
  { job, requester }: RequestedJob,
  claim: JobClaim
): Promise<void> {
  const { config, self, interpreter, hosting, resultHolder, blobs } = parts
  for (const lease of claim.leases) {
    const { leases, gangs, copies } = interpreter.state.provider.table
    if ([leases[lease], gangs[lease], copies[lease]].some((one) => one && one.requester !== requester)) continue
    const attempt = Number(lease.split('/')[1])
    if (
      hosting.work.lease(job, attempt) !== undefined ||
      (await hasSandboxFiles(config.dataDir, jobName(self, job, attempt)))
    )
      throw deletionPendingError('its sandbox has not been removed')
    await resultHolder.drop(job, attempt)
    if (resultHolder.isFetching(job, attempt)) throw deletionPendingError('its result is still being copied')
    await blobs.erase(lease)
  }
  await parts.uploadCache.forget(requester)
  await parts.bulk.hubCache.forget({ requester })
  for (const { stores } of [parts.storages, parts.saved])
    if (!(await stores.erase(job, requester))) throw deletionPendingError('its checkpoints are in use')
}

export async function hasSandboxFiles(dataDir: string, name: string): Promise<boolean> {
  if (isPresent(join(workFolder(dataDir), name))) return true
  if (isConfined()) return await monitorConnection().call<boolean>('hasJobFiles', name)
  return hasJobFiles(join(dataDir, 'host'), name)
}

/**
 * Purges the jobs' text from the store. Takes a batch, because each call reads all hosted jobs and compacts the store.
 */
export async function purgeStore(parts: DeletionParts, jobs: readonly RequestedJob[]): Promise<void> {
  const { interpreter, hosted, store } = parts
  await hosted.eraseNames(jobs)
  await store.purge(() => withoutVolatile(interpreter.state))
}

export async function deleteLogLines(parts: DeletionParts, { job, requester }: RequestedJob): Promise<void> {
  const { config, self, events, files, history } = parts
  // A node keeps the event history of its own jobs.
  if (requester === self || files.get(job) !== undefined || (await history.has(job))) return
  events.redact(job)
  for (const name of ['node.log', 'node.log.1']) redactFile(join(config.dataDir, name), job)
}

/**
 * Syncs deletions to disk, so that a power cut cannot undo them. Throws `deletionPendingError` if a trash folder still had files,
 * since large folders are deleted in the background.
 */
export async function confirmOnDisk(dataDir: string): Promise<void> {
  if (isConfined() && !(await monitorConnection().call<boolean>('syncDeletions')))
    throw deletionPendingError('files are still being removed')
  const foldersWithTrash = [
    workFolder(dataDir),
    ...(isConfined() ? [] : stateDirs(join(dataDir, 'host'))),
    join(dataDir, 'image-layers'),
    join(dataDir, 'volumes')
  ]
  for (const trash of foldersWithTrash.map((folder) => join(folder, 'removed'))) {
    if (((await readdir(trash).catch(unlessMissing)) ?? []).length === 0) continue
    await emptyTrash(trash)
    throw deletionPendingError('files are still being removed')
  }
  const otherFolders = [
    'blobs',
    'blob-cache',
    'upload-cache',
    'hub-cache',
    'storage',
    'saved',
    'store',
    'image-layers/layers',
    'image-layers/images'
  ]
  await syncAll(dataDir, [...foldersWithTrash, ...otherFolders.map((name) => join(dataDir, name))])
}
