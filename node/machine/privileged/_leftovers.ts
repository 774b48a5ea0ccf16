/**
 * Lists what jobs have left on this host. Tests use it for invariant I10 of `protocol/README.md`: nothing of a job may
 * be left after its teardown. It looks at the host and not at records, so it also finds what a teardown forgot.
 */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { detectLayout } from './host/cgroup-layout.ts'
import { findTool, runUnchecked } from './host/command.ts'
import { FIRST_UID, type JobName, NETNS_FOLDER, UAPI_FOLDER, UID_COUNT, uidOf } from './names.ts'
import { allPids, commandLine, identifyProcess } from './host/process-table.ts'
import { relayTable } from './network/relay.ts'
import { namesIn, readText } from './host/read.ts'

/** Which resources to list. An empty filter means all of Swarm's on this host. */
export interface LeftoverFilter {
  /** The owner whose name namespaces, cgroups and mounts contain. */
  owner?: string
  /** Jobs. Links, daemons, sockets, tables and users are found by the job alone. */
  names?: JobName[]
  /** The folder of a node, of which `jobs` and `records` are listed. */
  stateDir?: string
  /**
   * Whether networks made ahead of time count too. They belong to no job, but a stopped node has none. Default false.
   */
  ready?: boolean
}

/**
 * Returns a sorted line `KIND NAME` for each resource. Links and tables are those of the caller's network namespace.
 */
export async function leftovers(filter: LeftoverFilter = {}): Promise<string[]> {
  const found = [
    ...namesIn(NETNS_FOLDER)
      .filter((name) => isOwned(name, filter))
      .map((name) => `namespace ${name}`),
    ...(await links(filter)),
    ...(await tables(filter)),
    ...cgroups(filter),
    ...processes(filter),
    ...namesIn(UAPI_FOLDER)
      .filter((name) => isJob(name, /^sw([0-9a-fw][0-9a-f]{9})\.sock$/, filter))
      .map((name) => `socket ${name}`),
    ...mounts(filter),
    ...files(filter)
  ]
  return [...new Set(found)].sort()
}

async function links(filter: LeftoverFilter): Promise<string[]> {
  const { stdout } = await runUnchecked(['ip', '-o', 'link'])
  const names = [...stdout.matchAll(/^[0-9]+: ([^:@\s]+)/gm)].map((match) => match[1] ?? '')
  return names.filter((name) => isJob(name, /^swe?([0-9a-fw][0-9a-f]{9})$/, filter)).map((name) => `link ${name}`)
}

async function tables(filter: LeftoverFilter): Promise<string[]> {
  if (findTool('nft') === undefined) return []
  const { stdout } = await runUnchecked(['nft', 'list', 'tables'])
  const names = stdout.split('\n').map((line) => line.split(' ').at(-1) ?? '')
  const isRelays = (name: string): boolean =>
    filter.owner === undefined ? name.startsWith(relayTable('')) : name === relayTable(filter.owner)
  return names
    .filter((name) => isJob(name, /^swarm_([0-9a-f]{10})$/, filter) || (filter.names === undefined && isRelays(name)))
    .map((name) => `table ${name}`)
}

/**
 * Folders of owners (`swarm-<owner>`) and of jobs in them. An owner's folder counts only if the filter names no jobs.
 */
function cgroups(filter: LeftoverFilter): string[] {
  const { unified, controllers } = detectLayout()
  const mounts = new Set([
    ...(unified === undefined ? [] : [unified]),
    ...Object.values(controllers).map(({ mount }) => mount)
  ])
  const owners = [...mounts].flatMap((mount) =>
    namesIn(mount)
      .filter((name) => (filter.owner === undefined ? name.startsWith('swarm-') : name === `swarm-${filter.owner}`))
      .map((name) => join(mount, name))
  )
  const jobs = owners.flatMap((folder) =>
    namesIn(folder)
      .filter((name) => /^[0-9a-f]{10}$/.test(name) && (filter.names === undefined || filter.names.includes(name)))
      .map((name) => join(folder, name))
  )
  return [...(filter.names === undefined ? owners : []), ...jobs].map((path) => `cgroup ${path}`)
}

/**
 * Daemons of wireguard-go, which are known by their command line, and everything that runs as a job's user. Zombies do
 * not count.
 */
function processes(filter: LeftoverFilter): string[] {
  const users = filter.owner === undefined && filter.names === undefined ? undefined : usersOf(filter)
  return allPids()
    .filter((pid) => identifyProcess(pid) !== undefined)
    .flatMap((pid) => {
      const [file = '', flag = '', link = ''] = commandLine(pid)
      if (file.endsWith('wireguard-go') && isJob(link, /^sw([0-9a-fw][0-9a-f]{9})$/, filter))
        return [`process ${pid} wireguard-go ${flag} ${link}`]
      const uid = uidOfProcess(pid) ?? 0
      const isUser = users === undefined ? uid >= FIRST_UID && uid < FIRST_UID + UID_COUNT : users.has(uid)
      return isUser ? [`process ${pid} of user ${uid}: ${file}`] : []
    })
}

/** The uids of the jobs in the filter. A uid derives from owner and name, so the filter has to have both. */
function usersOf({ owner, names = [] }: LeftoverFilter): Set<number> {
  return new Set(owner === undefined ? [] : names.map((name) => uidOf(owner, name, new Set())))
}

function mounts(filter: LeftoverFilter): string[] {
  const points = readFileSync('/proc/self/mounts', 'utf8')
    .split('\n')
    .map((line) => line.split(' ')[1] ?? '')
  const mine = points.filter((point) => {
    if (filter.stateDir !== undefined && point.startsWith(`${filter.stateDir}/`)) return true
    return point.startsWith(`${NETNS_FOLDER}/`) && isOwned(point.slice(NETNS_FOLDER.length + 1), filter)
  })
  return mine.map((point) => `mount ${point}`)
}

function files(filter: LeftoverFilter): string[] {
  const { stateDir } = filter
  if (stateDir === undefined) return []
  return ['jobs', 'records'].flatMap((folder) =>
    namesIn(join(stateDir, folder))
      .filter((entry) => isWanted(entry.slice(0, 10), filter))
      .map((entry) => `file ${join(stateDir, folder, entry)}`)
  )
}

/** Whether a name that contains owner and job matches the filter. */
function isOwned(name: string, filter: LeftoverFilter): boolean {
  if (!name.startsWith(filter.owner === undefined ? 'swarm-' : `swarm-${filter.owner}-`)) return false
  return isWanted(name.slice(name.lastIndexOf('-') + 1), filter)
}

/** Whether a name that contains only the job matches the filter. */
function isJob(name: string, pattern: RegExp, filter: LeftoverFilter): boolean {
  const job = pattern.exec(name)?.[1]
  if (job === undefined || (filter.names === undefined && filter.owner !== undefined)) return false
  return isWanted(job, filter)
}

function isWanted(job: string, { names, ready = false }: LeftoverFilter): boolean {
  if (!ready && job.startsWith('w')) return false
  return names === undefined || names.includes(job)
}

/** The real uid of a process. Undefined if it is gone or a zombie. */
export function uidOfProcess(pid: number): number | undefined {
  const match = /^Uid:\t([0-9]+)/m.exec(readText(`/proc/${pid}/status`))
  return match === null || identifyProcess(pid) === undefined ? undefined : Number(match[1])
}
