/**
 * A run has two storages. One is its program's own (`$SWARM_STORAGE`). In the other, Swarm saves the files that the program
 * writes anywhere else, so that a later attempt finds them too. They have separate limits, and only the first shows how far
 * a program has got.
 */
export interface StorageRoom {
  /** The kind of request with which other nodes ask for it, and the name of its folder on the disk. */
  kind: 'storage' | 'saved'
  /** The setting with its limit on one node. */
  limit: 'storageMib' | 'savedMib'
  /** Where it is at the job API servers of a job. */
  path: string
  /** Where a member keeps the second copy. */
  replicaPath: string
  /** Whether it leaves the disk to programs. Nobody has asked for what is saved, so that must not end a job. */
  sparesDisk: boolean
}

export const PROGRAM_ROOM: StorageRoom = {
  kind: 'storage',
  limit: 'storageMib',
  path: '/storage',
  replicaPath: '/replica',
  sparesDisk: false
}
export const SAVED_ROOM: StorageRoom = {
  kind: 'saved',
  limit: 'savedMib',
  path: '/saved',
  replicaPath: '/saved-replica',
  sparesDisk: true
}
