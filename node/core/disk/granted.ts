/** A confined node must not take what is hidden from it for missing or empty. Its mounts show what it has been granted. */
import { readFileSync } from 'node:fs'
import { dirname } from 'node:path'
import { errorsWith } from '../../../protocol/errors.ts'
import { isConfined } from '../../machine/privileged/monitor/confined.ts'
import { isWithin } from '../../machine/privileged/host/within.ts'
import { type Access, grantCommand } from '../../machine/privileged/monitor/grants/grant.ts'
import { resolveLinks } from '../../machine/privileged/monitor/grants/paths.ts'

export class GrantError extends errorsWith('GrantError', 'ERR_NOT_GRANTED') {}

/** Does nothing unless the node is confined. @param named absolute; it need not exist @throws GrantError */
export function checkGranted(named: string, access: Access = 'read', more = ''): void {
  if (!isConfined()) return
  const { path } = resolveLinks(named)
  const options = mountOptionsAt(path)
  const isMapped = options.includes('idmapped')
  if (access === 'write' ? isMapped && options.includes('rw') : isMapped || options.includes('nodiratime')) return
  const what = path === named ? path : `${named} leads to ${path}, which`
  const problem = access === 'write' ? 'is not granted for writing to' : 'does not exist, or is not granted to'
  const command = grantCommand(access === 'write' ? outputGrant(path) : path, access)
  throw new GrantError(`${what} ${problem} this confined node: grant it with \`${command}\`${more}`)
}

/** What the node must be able to write for an output directory. In `swarm-results`, it also writes beside it. */
export function outputGrant(output: string): string {
  return dirname(output).endsWith('/swarm-results') ? dirname(output) : output
}

function mountOptionsAt(path: string): string[] {
  let found = { point: '', options: '' }
  for (const line of readFileSync('/proc/self/mountinfo', 'utf8').trimEnd().split('\n')) {
    const [, , , source = '', escaped = '', options = ''] = line.split(' ')
    const point = escaped.replaceAll(/\\(\d{3})/g, (_, octal: string) => String.fromCharCode(Number.parseInt(octal, 8)))
    // What the host has deleted or replaced would be empty or out of date.
    if (isWithin(path, point) && point.length >= found.point.length)
      found = { point, options: source.endsWith('//deleted') ? '' : options }
  }
  return found.options.split(',')
}
