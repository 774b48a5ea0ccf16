/** Which paths may be granted, and where their links lead. */
import { readFileSync, readlinkSync } from 'node:fs'
import { dirname, isAbsolute, join } from 'node:path'
import { isWithin } from '../../host/within.ts'
import { type Grant, grantCommand, type Wanted } from './grant.ts'

const MAX_LINKS = 40
/** A read-only mount does not keep the node from connecting to the sockets in these. */
const NEVER = /^\/(?:(?:tmp|var|var\/tmp)?$|(?:proc|sys|dev(?!\/shm\/)|run(?!\/media\/))(?:\/|$))/
/** Root runs what is in these. */
const NEVER_WRITTEN =
  /^\/(?:usr(?:\/local)?$|(?:etc|boot|var\/spool|(?:usr\/(?:local\/)?)?(?:s?bin|lib(?:32|64|exec)?)|usr\/share)(?:\/|$))/

/**
 * Like `realpath`, also for a path that does not exist.
 * @param untrusted directories in which a link must not lead out, because the node may have planted it
 */
export function resolveLinks(named: string, untrusted: readonly string[] = []): Pick<Grant, 'path' | 'links'> {
  const links: Grant['links'] = {}
  const rest = named.split('/')
  let path = '/'
  for (let count = 0; rest.length > 0; ) {
    path = join(path, rest.shift() ?? '')
    const target = targetOf(path)
    if (target === undefined) continue
    if (++count > MAX_LINKS) throw new Error(`${named} has a loop of symlinks: name its target instead`)
    links[path] = target
    rest.unshift(...target.split('/'))
    path = isAbsolute(target) ? '/' : dirname(path)
  }
  for (const link of Object.keys(links)) {
    const left = untrusted.find((folder) => isWithin(dirname(link), folder) && !isWithin(path, folder))
    if (left !== undefined)
      throw new Error(
        `the symlink ${link} leaves ${left}, where the confined node could have planted it: remove it, or name its target if you made it`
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

/** Why a path without links is never granted. @param programs what root runs */
export function neverGranted({ path, access }: Wanted, dataDir: string, programs: string[]): string | undefined {
  const next =
    access === 'write' ? 'choose another directory with --output' : 'use a directory that has only what the job needs'
  if (isWithin(dataDir, path)) return `a confined node cannot get ${path}, which contains its data directory: ${next}`
  if (NEVER.test(path)) return `a confined node cannot get the system directory ${path}: ${next}`
  if (
    access === 'write' &&
    (NEVER_WRITTEN.test(path) || programs.some((program) => isWithin(program, path) || isWithin(path, program)))
  )
    return `a confined node cannot write to ${path}, because root runs programs from there: ${next}`
  return undefined
}

/** Why a path without links is granted only by `swarm grant add`. */
export function onlyByHand({ path, access, namedIn }: Wanted, untrusted: readonly string[]): string | undefined {
  const command = `\`${grantCommand(path, access)}\``
  if (path === '/etc' || /^\/home(\/[^/]+)?$/.test(path) || homes().some((home) => isWithin(home, path)))
    return `a job does not grant all of ${path} to a confined node: use a subdirectory, or allow it with ${command}`
  if (namedIn !== undefined && untrusted.some((folder) => isWithin(namedIn, folder) && !isWithin(path, folder)))
    return `${namedIn} refers to ${path}, but the confined node could have written that: if it is right, run ${command}`
  return undefined
}

/** Those of root and of people. Services have directories such as /srv or /var/www as theirs. */
function homes(): string[] {
  return readFileSync('/etc/passwd', 'utf8')
    .split('\n')
    .map((line) => line.split(':'))
    .flatMap(([, , uid, , , home]) => (home && (uid === '0' || Number(uid) >= 1000) ? resolveLinks(home).path : []))
}
