/**
 * Which of the user's own paths a sandbox can give to a job. Clients, providers and the privileged verb all check them.
 */
import { posix } from 'node:path'
import { isWithin } from '../host/within.ts'

/** Where a job sees its files besides `/work`. */
export interface LocalMounts {
  project: string
  /** Only for a job that runs in place. */
  home?: string | undefined
}

/** With a home directory, the job's user can get the name of its owner. */
export interface LocalMountsAndLogin extends LocalMounts {
  login?: string | undefined
}

/** A name that is safe in `/etc/passwd`. */
export const LOGIN = /^\w[\w.@-]{0,63}$/

/** The system's and Swarm's directories. Neither they nor anything in them may be covered. */
const RESERVED_TREES = [
  ...'/bin /dev /etc /lib /lib32 /lib64 /libx32 /proc /sbin /sys /usr'.split(' '),
  ...'/changes /env /env-changes /image /image-changes /layer /ray /runtime /sent /ssh /swarm'.split(' ')
]
/** These have to stay visible, but have room for other directories. */
const RESERVED_PARENTS = ['/', '/data', '/run', '/tmp', '/var', '/var/tmp']
const WORK = '/work'
const MAX_PATH_BYTES = 1024

/** Why no sandbox can have these mounts. The text repeats a path only if it is safe to print. */
export function localMountsProblem({ project, home }: LocalMounts): string | undefined {
  const problem = pathProblem('project', project)
  if (problem !== undefined) return problem
  // A job that does not run in place starts in `/work`.
  if (home === undefined) return isWithin(project, WORK) ? inUse('project', project, WORK) : undefined
  if (isWithin(home, project))
    return `the project ${project} ${home === project ? 'is' : 'contains'} the home directory`
  const isInTheWay = home === WORK || (isWithin(home, WORK) && !project.startsWith(`${WORK}/`))
  return pathProblem('home directory', home) ?? (isInTheWay ? inUse('home directory', home, WORK) : undefined)
}

/** The real path of the upload in the sandbox. In place, `/work` is a link to it, or else a directory above it. */
export function workPathOf(mounts: LocalMounts | undefined): string {
  return mounts?.home === undefined ? WORK : mounts.project
}

/** Resolves the link at `/work`, if a sandbox with these mounts has one. */
export function withoutWorkLink(path: string, mounts: LocalMounts | undefined): string {
  const work = workPathOf(mounts)
  return isWithin(path, WORK) && !isWithin(work, WORK) ? work + path.slice(WORK.length) : path
}

function inUse(label: string, path: string, tree: string): string {
  return `the ${label} ${path === tree ? 'is' : `${path} is in`} ${tree}, which the sandbox uses`
}

function pathProblem(label: string, path: string): string | undefined {
  if (path !== posix.resolve('/', path)) return `the path of the ${label} is not absolute and normalized`
  if (/\p{Cc}/u.test(path) || !path.isWellFormed()) return `the path of the ${label} has unprintable characters`
  if (Buffer.byteLength(path) > MAX_PATH_BYTES) return `the path of the ${label} has more than ${MAX_PATH_BYTES} bytes`
  const tree = RESERVED_PARENTS.includes(path) ? path : RESERVED_TREES.find((each) => isWithin(path, each))
  return tree && inUse(label, path, tree)
}

/** A job's files cover `/work`, so it cannot use a venv there, or the Python behind one. */
export function coveredPythonProblem(hostPaths: readonly string[]): string | undefined {
  const covered = hostPaths.find((path) => path.startsWith(`${WORK}/`))
  return (
    covered &&
    `the provider's Python is below ${WORK}, which jobs cover; its owner must run \`swarm setup\` with XDG_DATA_HOME and SWARM_PYTHON elsewhere`
  )
}
