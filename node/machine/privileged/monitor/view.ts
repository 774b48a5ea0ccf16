/**
 * The filesystem view of a confined node. It is an allowlist: home directories, other disks and the sockets in /run do
 * not exist there.
 */
import { existsSync, lstatSync, readlinkSync, realpathSync, statSync } from 'node:fs'
import { dirname, isAbsolute, join } from 'node:path'
import { PrivilegedError } from '../error.ts'
import { namesIn, readText } from '../host/read.ts'
import { isWithin } from '../host/within.ts'

/** Absolute host paths, mounted at the same path for the node. Those that do not exist are skipped. */
export interface Paths {
  /** Files that the node writes there belong to root on disk. */
  writable: string[]
  /** Read-only, with the permissions of the listed path's owner. */
  readOnly: string[]
  /** Read-only, with the permissions of an unrelated user. */
  public: string[]
  /** Directories that the node cannot open, remove or rename. */
  closed: string[]
  /** Directories that none of the above may contain, in addition to the home directories in /etc/passwd. */
  homes: string[]
}

/** A mount or symlink for `launch.py` to create. None of its path's parents is a symlink. */
export interface ViewEntry {
  path: string
  kind: Exclude<keyof Paths, 'homes'> | 'proc' | 'device' | 'empty' | 'memory' | 'link'
  target?: string
}

const SYSTEM_PATHS = [
  ...['/usr', '/bin', '/sbin', '/lib', '/lib32', '/lib64', '/etc', '/opt', '/sys', '/nix/store'],
  ...['/var/lib/ca-certificates', '/run/opengl-driver']
]
const DEVICES = /^(?:null|zero|full|u?random|kfd|dxg|nvidia.*|renderD\d+)$/
const DESCRIPTOR_LINKS = { fd: '', stdin: '/0', stdout: '/1', stderr: '/2' }
const MAX_LINKS = 40

/** Builds the view, parents first. Throws if the node could reach a home directory, or replace a protected path. */
export function viewOf(paths: Paths): ViewEntry[] {
  const entries = new Map<string, ViewEntry>()
  const add = (entry: ViewEntry): void => void entries.set(entry.path, entry)
  const expose = (kind: ViewEntry['kind'], list: string[]): void => {
    for (const path of list.filter(existsSync)) add({ path: resolveLinks(path, add), kind })
  }
  expose('public', [...SYSTEM_PATHS, ...resolverPaths(add)])
  const system = [...entries.keys()]
  for (const kind of ['public', 'readOnly', 'writable', 'closed'] as const) expose(kind, paths[kind])
  const homes = [...paths.homes, ...usersHomes()].filter(existsSync).map((home) => realpathSync(home))
  for (const { path, kind } of [...entries.values()]) {
    // With root's permissions, /etc would expose its secrets.
    if (kind === 'readOnly' && system.includes(path)) add({ path, kind: 'public' })
    else if (kind === 'writable' || !system.includes(path)) checkContainsNone(path, [...homes, ...system])
  }
  expose('proc', ['/proc'])
  expose('device', devices())
  add({ path: '/dev/shm', kind: 'memory' })
  for (const [name, fd] of Object.entries(DESCRIPTOR_LINKS))
    add({ path: `/dev/${name}`, kind: 'link', target: `/proc/self/fd${fd}` })

  const ancestorOf = (path: string): ViewEntry | undefined =>
    path === '/' ? undefined : (entries.get(dirname(path)) ?? ancestorOf(dirname(path)))
  // A private parent such as /etc/ssl/private would hide even the one file that the node may read there, so it is
  // replaced with an empty directory.
  const privateParents = [...entries.keys()].flatMap(parentsOf).filter((path) => (statSync(path).mode & 0o001) === 0)
  for (const path of [...homes, ...privateParents].sort())
    if (!entries.has(path) && ancestorOf(path)?.kind === 'public') add({ path, kind: 'empty' })
  for (const entry of entries.values()) checkNotReplaceable(entry, ancestorOf(entry.path))
  return [...entries.values()].sort((a, b) => (a.path < b.path ? -1 : 1))
}

/** The groups that may open the GPUs, such as `render`. Their other devices are not in the view. */
export function deviceGroups(view: readonly ViewEntry[]): number[] {
  const groups = view.filter(({ kind }) => kind === 'device').map(({ path }) => statSync(path).gid)
  return [...new Set(groups)].filter((gid) => gid !== 0)
}

/**
 * Warns if other users can reach the data directory. A compromised node could make it writable for them. They are
 * outside its mount namespace, so they could then replace root's `host` folder in it.
 */
export function exposureWarning(dataDir: string): string | undefined {
  const parents = parentsOf(realpathSync(dataDir)).map((path) => statSync(path))
  if (parents.some(({ uid, gid, mode }) => uid === 0 && (mode & (gid === 0 ? 0o001 : 0o011)) === 0)) return undefined
  return `other users can enter the parent of ${dataDir}, so one of them could help a compromised node to become root; move it below a directory that only root can enter`
}

function checkContainsNone(path: string, others: readonly string[]): void {
  const contained = others.find((other) => isWithin(other, path))
  if (contained !== undefined)
    throw badArgument(
      `the node needs ${path}, which would expose ${contained}; give those files a directory of their own`
    )
}

/**
 * Throws if the node could replace this entry. In a writable directory only a mount point is safe: the node could
 * replace a symlink, or rename a parent.
 */
function checkNotReplaceable({ path, kind }: ViewEntry, ancestor: ViewEntry | undefined): void {
  if (ancestor?.kind === 'closed')
    throw badArgument(`the node needs ${path}; move it out of ${ancestor.path}, which is root's`)
  if (ancestor?.kind !== 'writable') return
  if (kind === 'link')
    throw badArgument(`the node could redirect the link ${path}; replace it with a directory or a mount`)
  if (dirname(path) !== ancestor.path)
    throw badArgument(`the node could replace ${path}; move it out of ${ancestor.path}`)
}

function badArgument(message: string): PrivilegedError {
  return new PrivilegedError('bad-argument', message)
}

/** Like realpath, but reports each symlink that it follows, so that the original path also works in the view. */
export function resolveLinks(inputPath: string, onLink: (entry: ViewEntry) => void): string {
  const names = inputPath.split('/')
  let real = '/'
  let linkCount = 0
  for (let name = names.shift(); name !== undefined; name = names.shift()) {
    const path = join(real, name)
    if (!lstatSync(path).isSymbolicLink()) {
      real = path
      continue
    }
    if (++linkCount > MAX_LINKS) throw badArgument(`${inputPath} has too many links`)
    const target = readlinkSync(path)
    onLink({ path, kind: 'link', target })
    names.unshift(...target.split('/'))
    if (isAbsolute(target)) real = '/'
  }
  return real
}

/**
 * resolv.conf is often a symlink into /run. The resolver daemon replaces the file there, so the node needs the
 * directory.
 */
function resolverPaths(onLink: (entry: ViewEntry) => void): string[] {
  if (!existsSync('/etc/resolv.conf')) return []
  const file = resolveLinks('/etc/resolv.conf', onLink)
  if (isWithin(file, '/etc')) return []
  return [dirname(file).startsWith('/run/') ? dirname(file) : file]
}

function parentsOf(path: string): string[] {
  return path === '/' ? [] : [dirname(path), ...parentsOf(dirname(path))]
}

/** Home directories of root and regular users. System accounts are skipped, since they have homes such as /usr/sbin. */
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
