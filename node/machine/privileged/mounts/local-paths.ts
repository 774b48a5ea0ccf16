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

/** The system's and Swarm's directories. Neither they nor anything in them may be covered. */
const RESERVED_TREES = [
  ...'/bin /dev /etc /lib /lib32 /lib64 /libx32 /proc /sbin /sys /usr'.split(' '),
  ...'/changes /data /env /env-changes /image /image-changes /layer /ray /runtime /sent /ssh /swarm /work'.split(' ')
]
/** These have to stay visible, but have room for other directories. */
const RESERVED_PARENTS = ['/', '/run', '/tmp', '/var', '/var/tmp']
const MAX_PATH_BYTES = 1024

/** Why no sandbox can have these mounts. The text repeats a path only if it is safe to print. */
export function localMountsProblem({ project, home }: LocalMounts): string | undefined {
  const problem = pathProblem('project', project)
  if (problem !== undefined || home === undefined) return problem
  if (isWithin(home, project))
    return `the project ${project} ${home === project ? 'is' : 'contains'} the home directory`
  return pathProblem('home directory', home)
}

function pathProblem(label: string, path: string): string | undefined {
  if (path !== posix.resolve('/', path)) return `the path of the ${label} is not absolute and normalized`
  if (/\p{Cc}/u.test(path) || !path.isWellFormed()) return `the path of the ${label} has unprintable characters`
  if (Buffer.byteLength(path) > MAX_PATH_BYTES) return `the path of the ${label} has more than ${MAX_PATH_BYTES} bytes`
  if ([...RESERVED_PARENTS, ...RESERVED_TREES].includes(path)) return `the ${label} is ${path}, which the sandbox uses`
  const tree = RESERVED_TREES.find((each) => isWithin(path, each))
  return tree && `the ${label} ${path} is in ${tree}, which the sandbox uses`
}
