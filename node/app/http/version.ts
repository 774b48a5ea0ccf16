/** Lets the CLI detect that it is talking to a node of another version. */
import { SUGGESTED_COMMANDS, versionLine } from '../../core/installation.ts'
import { isOutdatedVersion, OLDEST_RELEASE } from '../../core/release.ts'
import type { ErrorBody } from '../schema/errors.ts'
import type { NodeResponse } from './unix-fetch.ts'

/** The response header with the node's version and commit. */
export const VERSION_HEADER = 'swarm-version'

/** Errors that a node of another commit may return for a valid request. */
const MISMATCH_CODES = new Set(['ERR_NO_ROUTE', 'ERR_BAD_REQUEST'])

/** The version without the commit. Empty if the response has none. */
export function versionOf({ headers }: Pick<NodeResponse, 'headers'>): string {
  return headers.get(VERSION_HEADER)?.split(' ')[0] ?? ''
}

/** Why this command cannot work with the node that sent a response. Undefined if it can. */
export function outdatedNodeError(response: Pick<NodeResponse, 'headers'>): ErrorBody | undefined {
  const version = versionOf(response)
  if (!isOutdatedVersion(version)) return undefined
  return {
    name: 'Error',
    code: 'ERR_NODE_OUTDATED',
    message: `the running node is Swarm ${version}, and this command needs ${OLDEST_RELEASE}`,
    hint: `restart it with the installed version: ${SUGGESTED_COMMANDS.swarm} update`
  }
}

/**
 * The hint for an error that may be caused by a version mismatch. Undefined if the versions match.
 * @param nodeVersion the response's version header
 */
export function versionHint(code: string, nodeVersion: string | null): string | undefined {
  if (!MISMATCH_CODES.has(code) || nodeVersion === null || nodeVersion === versionLine()) return undefined
  return `the running node is ${nodeVersion}, and this command is ${versionLine()}; if that is the reason: ${SUGGESTED_COMMANDS.swarm} update`
}
