/** Lets the CLI detect that it is talking to a node of another version. */
import { SUGGESTED_COMMANDS, versionLine } from '../../core/installation.ts'

/** The response header with the node's version and commit. Nodes of version 0.1.0 do not send it. */
export const VERSION_HEADER = 'swarm-version'

/** Errors that an older node returns for a request from a newer CLI. */
const MISMATCH_CODES = new Set(['ERR_NO_ROUTE', 'ERR_BAD_REQUEST'])

/**
 * The hint for an error that may be caused by a version mismatch. Undefined if the versions match.
 * @param nodeVersion the response's version header
 */
export function versionHint(code: string, nodeVersion: string | null): string | undefined {
  if (!MISMATCH_CODES.has(code) || nodeVersion === versionLine()) return undefined
  const node = nodeVersion ?? 'an older version'
  return `the running node is ${node}, and this command is ${versionLine()}; if that is the reason: ${SUGGESTED_COMMANDS.swarm} update`
}
