/**
 * Requests refer to files by path. A node behind a forwarded socket may have different files at those paths, and would
 * use them. So the client sends each path's inode number in this header, and the node compares it with its own.
 */
import { statSync } from 'node:fs'
import { isAbsolute } from 'node:path'
import { ApiError } from '../../schema/errors.ts'

export const FILES_HEADER = 'swarm-files'

/** The request fields that hold the paths of projects and datasets. */
const PATH_FIELDS = new Set(['dir', 'archive', 'path'])
/** Well below the header size limit. The first few paths are enough to detect another machine. */
const MAX_HEADER_CHARS = 4096

/** Builds the header's value from a JSON request body. */
export function fileIdentities(body: string): string {
  const identities = new URLSearchParams()
  JSON.parse(body, (field, value: unknown) => {
    if (!PATH_FIELDS.has(field) || typeof value !== 'string' || !isAbsolute(value)) return value
    const identity = identityOf(value)
    if (identity !== undefined && identities.toString().length < MAX_HEADER_CHARS) identities.set(value, identity)
    return value
  })
  return identities.toString()
}

/**
 * Throws if a path refers to a different file on this node. Missing paths are left to the route, which has a better
 * error message.
 */
export function refuseOtherFiles(header: string | undefined): void {
  for (const [path, identity] of new URLSearchParams(header)) {
    if ((identityOf(path) ?? identity) === identity) continue
    throw new ApiError(
      400,
      'ERR_USAGE',
      `the node at this --api-socket sees other files at ${path} than this command does`,
      'to submit through another machine, use: swarm --on HOST …'
    )
  }
}

/** Bind mounts and NFS keep the inode number, but not the device. */
function identityOf(path: string): string | undefined {
  try {
    return String(statSync(path, { bigint: true }).ino)
  } catch {
    return undefined
  }
}
