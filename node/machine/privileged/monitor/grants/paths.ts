/** Decides which host paths may be granted to a confined node, and resolves their symlinks. */
import { readFileSync, readlinkSync } from 'node:fs'
import { dirname, isAbsolute, join } from 'node:path'
import { isWithin } from '../../host/within.ts'
import { type Grant, grantCommand, type RequestedGrant } from './grant.ts'

const MAX_LINKS = 40
/** System directories that are never granted, even read-only: the node could still connect to the sockets in them. */
const FORBIDDEN_PATHS = /^\/(?:(?:tmp|var|var\/tmp)?$|(?:proc|sys|dev(?!\/shm\/)|run(?!\/media\/))(?:\/|$))/
/** Root runs programs from these directories. */
const READ_ONLY_PATHS =
  /^\/(?:usr(?:\/local)?$|(?:etc|boot|var\/spool|(?:usr\/(?:local\/)?)?(?:s?bin|lib(?:32|64|exec)?)|usr\/share)(?:\/|$))/

/**
 * Like `realpath`, but also works for a path that does not exist.
 * @param untrusted directories whose symlinks must not point outside them, because the node may have planted them
 */
export function resolveLinks(requestedPath: string, untrusted: readonly string[] = []): Pick<Grant, 'path' | 'links'> {
  const links: Grant['links'] = {}
  const remainingParts = requestedPath.split('/')
  let path = '/'
  for (let count = 0; remainingParts.length > 0; ) {
    path = join(path, remainingParts.shift() ?? '')
    const target = targetOf(path)
    if (target === undefined) continue
    if (++count > MAX_LINKS) throw new Error(`${requestedPath} has a loop of symlinks: name its target instead`)
    links[path] = target
    remainingParts.unshift(...target.split('/'))
    path = isAbsolute(target) ? '/' : dirname(path)
  }
  for (const link of Object.keys(links)) {
    const escapedDir = untrusted.find((folder) => isWithin(dirname(link), folder) && !isWithin(path, folder))
    if (escapedDir !== undefined)
      throw new Error(
        `the symlink ${link} leaves ${escapedDir}, where the confined node could have planted it: remove it, or name its target if you made it`
      )
  }
  return { path, links }
}

function targetOf(path: string): string | undefined {
  try {
    return readlinkSync(path)
  } catch {
    return undefined
  }
}

/**
 * Why this resolved path can never be granted, or undefined.
 * @param programs paths of the programs that root runs
 */
export function forbiddenGrantReason(
  { path, access }: RequestedGrant,
  dataDir: string,
  programs: string[]
): string | undefined {
  const hint =
    access === 'write' ? 'choose another directory with --output' : 'use a directory that has only what the job needs'
  if (isWithin(dataDir, path)) return `a confined node cannot get ${path}, which contains its data directory: ${hint}`
  if (FORBIDDEN_PATHS.test(path)) return `a confined node cannot get the system directory ${path}: ${hint}`
  if (
    access === 'write' &&
    (READ_ONLY_PATHS.test(path) || programs.some((program) => isWithin(program, path) || isWithin(path, program)))
  )
    return `a confined node cannot write to ${path}, because root runs programs from there: ${hint}`
  return undefined
}

/**
 * Why this resolved path can be granted only manually, with `swarm grant add`, or undefined. `namedIn` is the file that
 * refers to the path, if the user did not name it directly.
 */
export function manualOnlyReason(
  { path, access, namedIn }: RequestedGrant,
  untrusted: readonly string[]
): string | undefined {
  const command = `\`${grantCommand(path, access)}\``
  if (path === '/etc' || /^\/home(\/[^/]+)?$/.test(path) || homeDirs().some((home) => isWithin(home, path)))
    return `a job does not grant all of ${path} to a confined node: use a subdirectory, or allow it with ${command}`
  if (namedIn !== undefined && untrusted.some((folder) => isWithin(namedIn, folder) && !isWithin(path, folder)))
    return `${namedIn} refers to ${path}, but the confined node could have written that: if it is right, run ${command}`
  return undefined
}

/**
 * Home directories of root and regular users. System accounts are skipped, since their homes are directories such as
 * /srv or /var/www.
 */
function homeDirs(): string[] {
  return readFileSync('/etc/passwd', 'utf8')
    .split('\n')
    .map((line) => line.split(':'))
    .flatMap(([, , uid, , , home]) => (home && (uid === '0' || Number(uid) >= 1000) ? resolveLinks(home).path : []))
}
