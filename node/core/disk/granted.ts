/**
 * A confined node runs without root and sees only the directories that its user has granted, each as a mount. This
 * checks the mount table for a grant, so that a hidden path is not mistaken for a missing or empty one.
 */
import { readFileSync } from 'node:fs'
import { dirname } from 'node:path'
import { errorsWith } from '../../../protocol/errors.ts'
import { isConfined } from '../../machine/privileged/monitor/confined.ts'
import { isWithin } from '../../machine/privileged/host/within.ts'
import { type Access, grantCommand } from '../../machine/privileged/monitor/grants/grant.ts'
import { resolveLinks } from '../../machine/privileged/monitor/grants/paths.ts'

export class GrantError extends errorsWith('GrantError', 'ERR_NOT_GRANTED') {}

/**
 * Does nothing unless the node is confined.
 * @param requestedPath an absolute path, which need not exist
 * @throws GrantError
 */
export function checkGranted(requestedPath: string, access: Access = 'read', messageSuffix = ''): void {
  if (!isConfined()) return
  const { path } = resolveLinks(requestedPath)
  const options = mountOptionsAt(path)
  // Grants are ID-mapped mounts. A read-only grant without ID mapping is marked by `nodiratime` instead.
  const isMapped = options.includes('idmapped')
  if (access === 'write' ? isMapped && options.includes('rw') : isMapped || options.includes('nodiratime')) return
  const subject = path === requestedPath ? path : `${requestedPath} leads to ${path}, which`
  const problem = access === 'write' ? 'is not granted for writing to' : 'does not exist, or is not granted to'
  const command = grantCommand(access === 'write' ? outputGrant(path) : path, access)
  throw new GrantError(`${subject} ${problem} this confined node: grant it with \`${command}\`${messageSuffix}`)
}

/**
 * The path that needs a write grant for an output directory. Inside `swarm-results` that is the parent, because the
 * node also writes sibling directories.
 */
export function outputGrant(output: string): string {
  return dirname(output).endsWith('/swarm-results') ? dirname(output) : output
}

function mountOptionsAt(path: string): string[] {
  let deepestMount = { point: '', options: '' }
  for (const line of readFileSync('/proc/self/mountinfo', 'utf8').trimEnd().split('\n')) {
    const [, , , source = '', escaped = '', options = ''] = line.split(' ')
    const point = escaped.replaceAll(/\\(\d{3})/g, (_, octal: string) => String.fromCharCode(Number.parseInt(octal, 8)))
    // A mount whose source was deleted or replaced on the host would be empty or stale, so it does not count as
    // granted.
    if (isWithin(path, point) && point.length >= deepestMount.point.length)
      deepestMount = { point, options: source.endsWith('//deleted') ? '' : options }
  }
  return deepestMount.options.split(',')
}
