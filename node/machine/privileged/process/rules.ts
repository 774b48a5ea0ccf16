/** What Landlock lets a job open. Everything else is denied. */
import { existsSync, globSync } from 'node:fs'
import { join } from 'node:path'
import { isWritable } from '../host/read.ts'
import { isWithin } from '../host/within.ts'
import { ETC_ENTRIES, SYSTEM_FOLDERS } from '../system-files.ts'

/**
 * Paths, keyed by kind of access. `read`: read and execute. `list`: only list. `use`: read and write existing files.
 * `unlisted`: everything but listing and connecting to sockets. `shared`: everything but connecting to sockets. `own`:
 * everything. See `ACCESS` in `confine.py`.
 */
export type Rules = Record<'read' | 'list' | 'use' | 'unlisted' | 'shared' | 'own', string[]>

/** Not all of /etc, since containers get their secrets there. */
const ETC_PATTERNS = [
  ...ETC_ENTRIES,
  ...['passwd', 'group', 'hosts', 'hostname', 'host.conf', 'nsswitch.conf', 'resolv.conf', 'gai.conf', 'timezone'],
  ...['os-release', 'debian_version', 'lsb-release', 'inputrc', 'terminfo', 'bash.bashrc', 'profile', 'gitconfig'],
  ...['python3*', 'java*', 'perl', 'openmpi', 'OpenCL', 'vulkan', 'libibverbs.d', 'nccl.conf', 'magic']
]

export const SYSTEM_PATHS = ['usr', ...SYSTEM_FOLDERS, 'opt/rocm', 'opt/amdgpu', 'opt/cuda'].map((name) => `/${name}`)

const DEVICES = ['null', 'zero', 'full', 'random', 'urandom', 'tty', 'ptmx'].map((name) => `/dev/${name}`)

/**
 * The parts of a Python installation that a job needs; the prefix may be a whole conda or `~/.local`. Empty if it
 * contains no Python.
 */
export function pythonParts(prefix: string): string[] {
  if (!existsSync(join(prefix, 'bin')) || globSync('lib*/python3*/os.py', { cwd: prefix }).length === 0) return []
  const parts = ['bin/python*', 'lib', 'lib64', 'include', 'ssl', 'compiler_compat', 'share/{terminfo,zoneinfo}']
  return globSync(parts, { cwd: prefix })
}

export function rulesFor(root: string, paths: Pick<Rules, 'read' | 'use' | 'own'>, hasOwnUser: boolean): Rules {
  const read = paths.read.flatMap((path) => {
    const parts = pythonParts(path)
    return parts.length === 0 ? [path] : parts.map((part) => join(path, part))
  })
  // CUDA names its threads by writing to /proc. Deny that if the job could change kernel settings there, which uid 0
  // can do without capabilities.
  const proc = hasOwnUser || !isWritable('/proc/sys/kernel/core_pattern') ? ['/proc'] : []
  return {
    ...paths,
    read: [...SYSTEM_PATHS, ...globSync(ETC_PATTERNS.map((name) => `/etc/${name}`)), '/proc', '/sys', ...read],
    list: ['/etc', '/dev/dri', ...(hasOwnUser ? ['/dev'] : [])],
    use: [...DEVICES, ...proc, ...(hasOwnUser ? ['/dev/pts'] : []), ...paths.use],
    // Semaphores and shared memory must be in /dev/shm. The job cannot list it and the names are random, so the machine
    // owner's files there stay hidden.
    unlisted: ['/dev/shm'],
    // Skip the directory that holds the sandbox roots: writing to another member's sandbox path must fail, not create
    // that path here.
    shared: hasOwnUser ? ['/tmp', '/dev/shm'].filter((path) => !isWithin(root, path)) : []
  }
}
