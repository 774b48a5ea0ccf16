/**
 * Requests name files by their paths. A node behind a forwarded socket may have other files there, and would run those.
 * So the client sends the identity of each path, and the node compares it with its own.
 */
import { statSync } from 'node:fs'
import { isAbsolute } from 'node:path'
import { ApiError } from '../../schema/errors.ts'

export const FILES_HEADER = 'swarm-files'

/** The fields of requests that name projects and datasets. */
const PATH_FIELDS = new Set(['dir', 'archive', 'path'])
/** Well below the limit for headers. The first paths suffice to tell another machine. */
const MAX_HEADER_CHARS = 4096

/** The value of the header for a JSON request. */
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

/** A path that this node lacks is left to the route, which has a better message. */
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
