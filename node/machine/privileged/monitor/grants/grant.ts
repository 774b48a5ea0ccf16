/** A grant exposes a host file or directory to a confined node, at the same path. */
import type { ProcessId } from '../../host/process-table.ts'
import { singleQuoted } from '../../host/shell-quote.ts'
import { isWithin } from '../../host/within.ts'

export type Access = 'read' | 'write'

/** The socket for grant requests. It is in the data directory's `host/` folder, which the node cannot see. */
export const SOCKET_NAME = 'grants.sock'

/** The grants for work that is older than the confinement. The first confined start writes this file to `host/`. */
export const EARLIER_GRANTS_FILE = 'earlier-grants.json'

/** The owner of grants that were added manually with `swarm grant add`. */
export const MANUAL_GRANT_OWNER = 'swarm grant'

/**
 * Grants are ID-mapped mounts: root's files appear to belong to the node, and those of user N to this uid + N. That is
 * the uid range of jobs, where the node's capabilities apply. `mounts.py` has the same number.
 */
export const UID_SHIFT = 0x70000000

export interface RequestedGrant {
  /** Absolute, as the user named it. */
  path: string
  access: Access
  /** Whether the node needs it only until it has responded to the current request. */
  isBrief?: boolean
  /** The file that names this path, if the user did not. */
  namedIn?: string
}

export interface Grant {
  /** With symlinks resolved. */
  path: string
  /** The symlinks that were followed from the requested path, mapped to their targets. */
  links: Record<string, string>
  access: Access
  /** A label for what the grant is held for. An owner's grants are released together. */
  owner: string
  endsAt?: number | undefined
  /** For a grant requested with `isBrief`, the client process. The grant ends at the latest when that process exits. */
  holder?: ProcessId | undefined
}

export type EarlierGrant = RequestedGrant & Pick<Grant, 'owner' | 'endsAt'>

export type GrantRequest =
  | { type: 'list' }
  | { type: 'add'; owner: string; wanted: RequestedGrant[]; pid: number; endsAt?: number | undefined }
  /**
   * Ends an owner's grants. If `heir` is given, it becomes the new owner of those that were not requested with
   * `isBrief`.
   */
  | { type: 'release'; owner: string; heir?: Pick<Grant, 'owner' | 'endsAt'> | undefined }
  | { type: 'remove'; path: string }

export type GrantResponse = { grants: Grant[] } | { problem: string }

export function covers(outer: RequestedGrant, inner: RequestedGrant): boolean {
  return isWithin(inner.path, outer.path) && (outer.access === 'write' || inner.access === 'read')
}

/** The command that grants a path. */
export function grantCommand(path: string, access: Access): string {
  const quotedPath = /^[\w/.+=@-]+$/.test(path) ? path : singleQuoted(path)
  return `sudo swarm grant add ${access === 'write' ? '--write ' : ''}${quotedPath}`
}
