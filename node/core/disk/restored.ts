/** Marks a data directory that is being restored from a backup, or was restored and is not confirmed yet. */
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { NodeError, NodeErrorCode } from '../errors.ts'

/** The staging directory, which holds a backup's files until all of them are in place. */
export function restoringFolder(dataDir: string): string {
  return join(dataDir, 'restoring')
}

/** A marker file that exists until the owner has confirmed the restored node. */
export function restoredMarkerFile(dataDir: string): string {
  return join(dataDir, 'restored.json')
}

export function isUnconfirmedRestore(dataDir: string): boolean {
  return existsSync(restoredMarkerFile(dataDir))
}

/** @throws NodeError if a restore is running or was interrupted, so that the directory may be incomplete */
export function checkNotRestoring(dataDir: string): void {
  if (!existsSync(restoringFolder(dataDir))) return
  throw new NodeError(
    NodeErrorCode.failed,
    `a restore into ${dataDir} is running or was interrupted: wait for it, or run \`swarm restore\` again`
  )
}
