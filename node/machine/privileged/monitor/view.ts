/** The files that a confined node sees. It is an allow list: homes, other disks and the sockets in /run do not exist there. */
import { existsSync, lstatSync, readlinkSync, realpathSync, statSync } from 'node:fs'
import { dirname, isAbsolute, join } from 'node:path'
import { PrivilegedError } from '../error.ts'
import { namesIn, readText } from '../host/read.ts'
import { isWithin } from '../host/within.ts'

/** Absolute paths, which the node sees at the same place. Those that do not exist are left out. */
export interface Paths {
  /** What the node writes there belongs to root on disk. */
  writable: string[]
  /** Readable as for their owner. */
  readOnly: string[]
  /** Readable as for any user. */
  public: string[]
  /** Directories that the node cannot open, remove or rename. */
  closed: string[]
  /** Directories that none of the above may contain, beside the homes in /etc/passwd. */
  homes: string[]
}

/** A step of `launch.py`. Its path has no link among its parents. */
export interface ViewEntry {
  path: string
  kind: Exclude<keyof Paths, 'homes'> | 'proc' | 'device' | 'empty' | 'memory' | 'link'
  target?: string
}

const SYSTEM = [
  ...['/usr', '/bin', '/sbin', '/lib', '/lib32', '/lib64', '/etc', '/opt', '/sys', '/nix/store'],
  ...['/var/lib/ca-certificates', '/run/opengl-driver']
]
const DEVICES = /^(?:null|zero|full|u?random|kfd|dxg|nvidia.*|renderD\d+)$/
const DESCRIPTOR_LINKS = { fd: '', stdin: '/0', stdout: '/1', stderr: '/2' }
const MAX_LINKS = 40

/** Parents come first. Throws if the node could reach a home, or replace what has to stay as it is. */
export function viewOf(paths: Paths): ViewEntry[] {
  const entries = new Map<string, ViewEntry>()
  const add = (entry: ViewEntry): void => void entries.set(entry.path, entry)
  const show = (kind: ViewEntry['kind'], list: string[]): void => {
    for (const path of list.filter(existsSync)) add({ path: resolveLinks(path, add), kind })
  }
  show('public', [...SYSTEM, ...resolverPaths(add)])
  const system = [...entries.keys()]
  for (const kind of ['public', 'readOnly', 'writable', 'closed'] as const) show(kind, paths[kind])
  const homes = [...paths.homes, ...usersHomes()].filter(existsSync).map((home) => realpathSync(home))
  for (const { path, kind } of [...entries.values()]) {
    // With root's rights, /etc would show its secrets.
    if (kind === 'readOnly' && system.includes(path)) add({ path, kind: 'public' })
    else if (kind === 'writable' || !system.includes(path)) checkApart(path, [...homes, ...system])
  }
  show('proc', ['/proc'])
  show('device', devices())
  add({ path: '/dev/shm', kind: 'memory' })
  for (const [name, fd] of Object.entries(DESCRIPTOR_LINKS))
    add({ path: `/dev/${name}`, kind: 'link', target: `/proc/self/fd${fd}` })

  const above = (path: string): ViewEntry | undefined =>
    path === '/' ? undefined : (entries.get(dirname(path)) ?? above(dirname(path)))
  // A private directory such as /etc/ssl/private would also keep the node from the one file that it may read there.
  const barriers = [...entries.keys()].flatMap(parentsOf).filter((path) => (statSync(path).mode & 0o001) === 0)
  for (const path of [...homes, ...barriers].sort())
    if (!entries.has(path) && above(path)?.kind === 'public') add({ path, kind: 'empty' })
  for (const entry of entries.values()) checkFixed(entry, above(entry.path))
  return [...entries.values()].sort((a, b) => (a.path < b.path ? -1 : 1))
}

/** The groups that may open the GPUs, such as `render`. Their other devices are not in the view. */
export function deviceGroups(view: readonly ViewEntry[]): number[] {
  const groups = view.filter(({ kind }) => kind === 'device').map(({ path }) => statSync(path).gid)
  return [...new Set(groups)].filter((gid) => gid !== 0)
}

/** The node can open its directory to other users. They are not held by its mount points, and could replace `host`. */
export function exposureWarning(dataDir: string): string | undefined {
  const parents = parentsOf(realpathSync(dataDir)).map((path) => statSync(path))
  if (parents.some(({ uid, gid, mode }) => uid === 0 && (mode & (gid === 0 ? 0o001 : 0o011)) === 0)) return undefined
  return `other users can enter the parent of ${dataDir}, so one of them could help a compromised node to become root; move it below a directory that only root can enter`
}

function checkApart(path: string, others: readonly string[]): void {
  const inside = others.find((other) => isWithin(other, path))
  if (inside !== undefined)
    throw refusal(`the node needs ${path}, which would expose ${inside}; give those files a directory of their own`)
}

/** In a writable directory only a mount point stays in place. The node could replace a link, or rename a parent. */
function checkFixed({ path, kind }: ViewEntry, above: ViewEntry | undefined): void {
  if (above?.kind === 'closed') throw refusal(`the node needs ${path}; move it out of ${above.path}, which is root's`)
  if (above?.kind !== 'writable') return
  if (kind === 'link') throw refusal(`the node could redirect the link ${path}; replace it with a directory or a mount`)
  if (dirname(path) !== above.path) throw refusal(`the node could replace ${path}; move it out of ${above.path}`)
}

function refusal(message: string): PrivilegedError {
  return new PrivilegedError('bad-argument', message)
}

/** Like realpath, and reports each link on the way, so that the path works in the view as it was given. */
export function resolveLinks(given: string, onLink: (entry: ViewEntry) => void): string {
  const names = given.split('/')
  let real = '/'
  let links = 0
  for (let name = names.shift(); name !== undefined; name = names.shift()) {
    const path = join(real, name)
    if (!lstatSync(path).isSymbolicLink()) {
      real = path
      continue
    }
    if (++links > MAX_LINKS) throw refusal(`${given} has too many links`)
    const target = readlinkSync(path)
    onLink({ path, kind: 'link', target })
    names.unshift(...target.split('/'))
    if (isAbsolute(target)) real = '/'
  }
  return real
}

/** resolv.conf is often a link into /run. Its manager replaces the file there, so the node needs the directory. */
function resolverPaths(onLink: (entry: ViewEntry) => void): string[] {
  if (!existsSync('/etc/resolv.conf')) return []
  const file = resolveLinks('/etc/resolv.conf', onLink)
  if (isWithin(file, '/etc')) return []
  return [dirname(file).startsWith('/run/') ? dirname(file) : file]
}

function parentsOf(path: string): string[] {
  return path === '/' ? [] : [dirname(path), ...parentsOf(dirname(path))]
}

/** System accounts have homes such as /usr/sbin. */
function usersHomes(): string[] {
  return readText('/etc/passwd')
    .split('\n')
    .map((line) => line.split(':'))
    .filter(([, , uid]) => uid === '0' || (Number(uid) >= 1000 && Number(uid) !== 65534))
    .map(([, , , , , home = '']) => home)
    .filter(isAbsolute)
}

function devices(): string[] {
  return ['/dev', '/dev/dri'].flatMap((folder) =>
    namesIn(folder)
      .filter((name) => DEVICES.test(name))
      .map((name) => join(folder, name))
  )
}
