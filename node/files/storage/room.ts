/**
 * Describes one of a job's two storages. One is the program's own (`$SWARM_STORAGE`). In the other, Swarm automatically
 * backs up the files that the program writes elsewhere, so that a later attempt has them too. They have separate
 * limits, and only changes to the first count as the program's progress.
 */
export interface StorageSpec {
  /** The request kind with which other nodes fetch it, and the name of its folder on disk. */
  kind: 'storage' | 'saved'
  /** The setting that limits its size on one node. */
  limit: 'storageMib' | 'savedMib'
  /** Its route in the job API. */
  path: string
  /** The job API route through which it is replicated to another member. */
  replicaPath: string
  /**
   * Whether writes are rejected when disk space is low. The user did not ask for the automatic backup, so it must not
   * fill the disk and end the job.
   */
  sparesDisk: boolean
}

export const PROGRAM_STORAGE: StorageSpec = {
  kind: 'storage',
  limit: 'storageMib',
  path: '/storage',
  replicaPath: '/replica',
  sparesDisk: false
}
export const BACKUP_STORAGE: StorageSpec = {
  kind: 'saved',
  limit: 'savedMib',
  path: '/saved',
  replicaPath: '/saved-replica',
  sparesDisk: true
}

/**
 * A job that cannot restart gets its first backup after this time, and later ones no more often. Tests shorten it for
 * the requester's node, which tells the providers.
 */
export const DEFAULT_BACKUP_EVERY_MS = Number(process.env['TEST_BACKUP_EVERY_MS']) || 60_000
