/**
 * The names of a job's host resources. They derive only from the owner (a short hash of the node id) and the job's
 * name, so that a sweep can find and remove all of a job's resources from its name alone.
 */
import { createHash } from 'node:crypto'
import { join } from 'node:path'
import { PrivilegedError } from './error.ts'

/**
 * A job's name on this host: the first 10 hex characters of SHA-256(node id, job, attempt). It is part of the name of
 * each of the job's resources: interface `sw<name>`, namespace `swarm-<owner>-<name>`, cgroup `swarm-<owner>/<name>`,
 * table `swarm_<name>`.
 */
export type JobName = string

/** First uid of the range for jobs: 1879048192 (0x70000000), which systemd's table of uids leaves unused. */
export const FIRST_UID = 0x70000000

/**
 * Size of that range, 2^27. Jobs of one node never share a uid. Among 100 jobs of several nodes on one host, two share
 * one with a probability of 4e-5.
 */
export const UID_COUNT = 0x08000000

/** Folder in which iproute2 keeps network namespaces. */
export const NETNS_FOLDER = '/run/netns'

/**
 * Folder in which wireguard-go creates its control sockets (UAPI, WireGuard's userspace API). All network namespaces of
 * a mount namespace share it.
 */
export const UAPI_FOLDER = '/var/run/wireguard'

/**
 * Name of the tunnel in a job's namespace. Every job has a namespace of its own, so all of them can use the same name.
 */
export const TUNNEL_LINK = 'swarm0'

/** A job's `$TMPDIR`. It is not `/tmp` itself, so that no file there is taken for a temporary one by its name. */
export const TEMPORARY_FOLDER = '/tmp/.tmp'

/** Name of the nftables table in the namespace of a job with internet access. */
export const INSIDE_TABLE = 'swarm'

/** All names of one job. Paths are absolute. */
export interface Names {
  owner: string
  name: JobName
  /**
   * `sw<name>`: the WireGuard interface, until it is moved into the job's namespace. Unique on the host; 12 characters
   * of the 15 that Linux allows.
   */
  link: string
  /** `swarm-<owner>-<name>` */
  namespace: string
  namespacePath: string
  /** `swarm-<owner>/<name>`, below the mount point of each cgroup hierarchy. */
  cgroup: string
  /** `swarm_<name>`: the job's nftables tables in the node's own namespace. */
  table: string
  /** Path of the UAPI socket of wireguard-go. */
  uapi: string
  /** `<stateDir>/jobs/<name>`: the generated files of /etc, and the job's /ray. */
  folder: string
  /** Host name inside the sandbox. */
  hostname: string
  /** Present only if the node is not root. */
  userNamespaces?: UserNamespaces
}

/** The two user namespaces of a job whose node is not root. The node's user is the only one in both. */
export interface UserNamespaces {
  /** Path of the outer namespace, in which that user is root and tools create the sandbox. */
  outerPath: string
  /**
   * Descriptor of the inner namespace, in which that user has the job's uid. It grants no privileges over the sandbox.
   */
  innerFd: number
}

/** The path of a job's network namespace if it has none of its own. */
export const HOST_NETWORK = '/proc/self/ns/net'

/** `nsenter` options to enter the user namespace in which a job's tools are root. */
export function nsenterRootArgs({ userNamespaces }: Pick<Names, 'userNamespaces'>): string[] {
  return userNamespaces === undefined ? [] : [`--user=${userNamespaces.outerPath}`, '--preserve-credentials']
}

/** `nsenter` options to enter a job's network namespace as root. */
export function nsenterNetworkArgs(names: Pick<Names, 'namespacePath' | 'userNamespaces'>): string[] {
  return [...nsenterRootArgs(names), ...(names.namespacePath === HOST_NETWORK ? [] : [`--net=${names.namespacePath}`])]
}

/** The name of a job, or of a network in the warm pool (`w` and 9 hex characters). */
export const NAME_PATTERN = /^[0-9a-fw][0-9a-f]{9}$/

/**
 * Derives the names. Throws `bad-argument` if owner or name contains anything that a shell, nft or ip could misread.
 */
export function namesOf(owner: string, name: JobName, stateDir: string): Names {
  checkOwner(owner)
  if (!NAME_PATTERN.test(name)) {
    throw new PrivilegedError('bad-argument', `job name ${JSON.stringify(name)} is not 10 lower-case hex characters`)
  }
  const namespace = `${namespacePrefix(owner)}${name}`
  const link = `sw${name}`
  return {
    owner,
    name,
    link,
    namespace,
    namespacePath: join(NETNS_FOLDER, namespace),
    cgroup: `swarm-${owner}/${name}`,
    table: `swarm_${name}`,
    uapi: join(UAPI_FOLDER, `${link}.sock`),
    folder: join(stateDir, 'jobs', name),
    hostname: `swarm-${name}`
  }
}

/** Throws `bad-argument` unless `owner` is 1-16 lower-case letters or digits. */
export function checkOwner(owner: string): void {
  if (!/^[0-9a-z]{1,16}$/.test(owner)) {
    throw new PrivilegedError('bad-argument', `owner ${JSON.stringify(owner)} is not 1-16 lower-case letters or digits`)
  }
}

/** The prefix of all namespaces of an owner: `swarm-<owner>-`. */
export function namespacePrefix(owner: string): string {
  return `swarm-${owner}-`
}

/**
 * The uid (and gid) of a job: a hash of its name, or the next one that is free. `taken` holds the uids of this owner's
 * other jobs.
 */
export function uidOf(owner: string, name: JobName, taken: ReadonlySet<number>): number {
  const digest = createHash('sha256').update(`swarm/uid/v1|${owner}|${name}`).digest()
  let offset = digest.readUInt32BE(0) % UID_COUNT
  while (taken.has(FIRST_UID + offset)) offset = (offset + 1) % UID_COUNT
  return FIRST_UID + offset
}
