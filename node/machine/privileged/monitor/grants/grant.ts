/** A grant shows a file or directory of the host to a confined node, at its own path. */
import type { ProcessId } from '../../host/process-table.ts'
import { isWithin } from '../../host/within.ts'

export type Access = 'read' | 'write'

/** In `host/`, which the node cannot see. */
export const SOCKET_NAME = 'grants.sock'

/** The owner of what `swarm grant add` grants. */
export const BY_HAND = 'swarm grant'

/**
 * In a grant, root's files belong to the node, and those of user N to this uid + N. That is the range of jobs, where the
 * node's capabilities apply. `mounts.py` has the same number.
 */
export const UID_SHIFT = 0x70000000

export interface Wanted {
  /** Absolute, as the user named it. */
  path: string
  access: Access
  /** Whether the node needs it only until it has answered. */
  isBrief?: boolean
  /** The file that names this path, if the user did not. */
  namedIn?: string
}

export interface Grant {
  /** Without links. */
  path: string
  /** The targets of the links on the way from the path that was named. */
  links: Record<string, string>
  access: Access
  owner: string
  endsAt?: number | undefined
  /** The client of a brief grant, which ends with it at the latest. */
  holder?: ProcessId | undefined
}

export type GrantRequest =
  | { type: 'list' }
  | { type: 'add'; owner: string; wanted: Wanted[]; pid: number; endsAt?: number | undefined }
  /** Ends an owner's grants. Those that are not brief pass to `heir`, if there is one. */
  | { type: 'release'; owner: string; heir?: Pick<Grant, 'owner' | 'endsAt'> | undefined }
  | { type: 'remove'; path: string }

export type GrantAnswer = { grants: Grant[] } | { problem: string }

export function covers(outer: Wanted, inner: Wanted): boolean {
  return isWithin(inner.path, outer.path) && (outer.access === 'write' || inner.access === 'read')
}

/** The command that grants a path. */
export function grantCommand(path: string, access: Access): string {
  const word = /^[\w/.+=@-]+$/.test(path) ? path : `'${path.replaceAll("'", `'\\''`)}'`
  return `sudo swarm grant add ${access === 'write' ? '--write ' : ''}${word}`
}
