/**
 * The system files that a sandbox sees: the host's /usr, the few files of the host's /etc that programs need, and a
 * passwd, group and hosts of its own. All of them are read-only inside.
 */
import { existsSync, lstatSync, mkdirSync, readlinkSync, truncateSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { hostsText } from './hosts.ts'
import { readText } from './host/read.ts'
import { giveToJob } from './host/user.ts'
import { HOST_NETWORK, type Names } from './names.ts'
import { isWithin } from './host/within.ts'

/** Files and folders of the host's /etc that a sandbox sees if they exist. None of them is secret. */
export const ETC_ENTRIES = [
  ...['ld.so.cache', 'ld.so.conf', 'ld.so.conf.d', 'alternatives', 'localtime', 'mime.types', 'protocols', 'services'],
  ...['ssl/certs', 'ssl/openssl.cnf', 'ca-certificates', 'pki', 'crypto-policies', 'fonts']
]

/** Top-level folders that are symlinks into /usr on most systems, and real folders on older ones. */
export const SYSTEM_FOLDERS = ['bin', 'sbin', 'lib', 'lib32', 'lib64', 'libx32']

/** Folders that a sandbox always has. `bindArguments` creates every other parent of a path. */
const EXISTING_FOLDERS = ['/', '/usr', '/etc', '/var', '/run', '/proc', '/dev', '/tmp', '/dev/shm', '/ray', '/work']

/**
 * bwrap isolation arguments for every sandbox: it gets its own namespaces, dies with its node, and has no controlling
 * terminal.
 */
export const ISOLATION_ARGUMENTS =
  '--unshare-pid --unshare-ipc --unshare-uts --unshare-cgroup-try --die-with-parent --new-session'.split(' ')

/** bwrap arguments that create world-readable folders. By default, only root could read them. */
export function folderArguments(...paths: string[]): string[] {
  return paths.flatMap((path) => ['--perms', '0755', '--dir', path])
}

/** Arguments of bwrap for /usr and the links into it. */
export function systemArguments(): string[] {
  const args = ['--ro-bind', '/usr', '/usr']
  for (const name of SYSTEM_FOLDERS) {
    const path = `/${name}`
    const entry = lstatSync(path, { throwIfNoEntry: false })
    if (entry === undefined) continue
    if (entry.isSymbolicLink()) args.push('--symlink', readlinkSync(path), path)
    else args.push('--ro-bind', path, path)
  }
  return args
}

/** Arguments of bwrap for /etc. Writes the generated files to the job's folder. */
export function etcArguments(names: Names, uid: number, nameServer?: string): string[] {
  const args = folderArguments('/etc', '/etc/ssl')
  for (const name of ETC_ENTRIES) {
    const path = join('/etc', name)
    if (existsSync(path)) args.push('--ro-bind', path, path)
  }
  const folder = join(names.folder, 'etc')
  mkdirSync(folder, { recursive: true, mode: 0o755 })
  const resolver = names.namespacePath === HOST_NETWORK ? hostResolver() : {}
  for (const [name, text] of Object.entries({ ...etcFiles(names.hostname, uid, nameServer), ...resolver })) {
    const path = join(folder, name)
    writeFileSync(path, text, { mode: 0o644 })
    args.push('--ro-bind', path, join('/etc', name))
  }
  return args
}

/** A job in the host's network uses the host's name servers. */
function hostResolver(): Record<string, string> {
  return {
    'nsswitch.conf': 'passwd: files\ngroup: files\nhosts: files dns\n',
    'resolv.conf': readText('/etc/resolv.conf')
  }
}

/**
 * The generated /etc files. They define the job's user, and the sandbox's host name, which Gloo and others look up.
 * @param nameServer the host's end of the job's link, if the job is connected to the internet
 */
export function etcFiles(hostname: string, uid: number, nameServer?: string): Record<string, string> {
  return {
    passwd: passwdText(uid, '/ray'),
    group: `root:x:0:\njob:x:${uid}:\nnogroup:x:65534:\n`,
    hosts: hostsText(hostname),
    hostname: `${hostname}\n`,
    'nsswitch.conf': `passwd: files\ngroup: files\nhosts: files${nameServer === undefined ? '' : ' dns'}\n`,
    'resolv.conf':
      nameServer === undefined
        ? '# A job has no route to a name server.\n'
        : `nameserver ${nameServer}\noptions timeout:4 attempts:2\n`
  }
}

/** Changes the user in a running sandbox's `/etc/passwd`, which Java, ssh and `whoami` read instead of variables. */
export function changeUser(names: Names, uid: number, home: string, login?: string): void {
  const file = join(names.folder, 'etc', 'passwd')
  const text = passwdText(uid, home, login)
  // The sandbox has a mount of this very file, and Ray may be reading it, so it is neither replaced nor emptied.
  writeFileSync(file, text, { flag: 'r+' })
  truncateSync(file, Buffer.byteLength(text))
}

/** A lookup takes the first line that matches, so the login comes first. `swarm ssh` still logs in as `job`. */
function passwdText(uid: number, home: string, login?: string): string {
  const lineOf = (name: string): string => `${name}:x:${uid}:${uid}:${name}:${home}:/bin/sh\n`
  const first = login === undefined ? '' : lineOf(login)
  return `${first}root:x:0:0:root:/:/usr/sbin/nologin\n${lineOf('job')}nobody:x:65534:65534:nobody:/:/usr/sbin/nologin\n`
}

/**
 * bwrap arguments that mount host paths at the same path inside. Missing parent folders are created first with mode
 * 0755, because bwrap itself would make them 0700 for root. Paths inside /usr or another mounted path are skipped,
 * since the sandbox sees them anyway.
 */
export function bindArguments(option: '--bind' | '--ro-bind' | '--dev-bind', paths: string[]): string[] {
  return samePathMountArguments(paths, (path) => [option, path, path])
}

/**
 * Like `bindArguments`, with custom arguments for each mount. Mounts are never nested, so a symlink in one cannot
 * redirect bwrap.
 */
export function samePathMountArguments(paths: string[], mount: (path: string) => string[]): string[] {
  const args: string[] = []
  const existing = new Set([...EXISTING_FOLDERS, ...SYSTEM_FOLDERS.map((name) => `/${name}`)])
  const mounted = ['/usr']
  for (const path of [...new Set(paths)].sort()) {
    if (mounted.some((other) => isWithin(path, other))) continue
    for (const parent of parentsOf(path)) {
      if (existing.has(parent)) continue
      existing.add(parent)
      args.push(...folderArguments(parent))
    }
    mounted.push(path)
    args.push(...mount(path))
  }
  return args
}

/**
 * Makes the host folder that the job sees as /ray, with `output` in it. Only the job's user can enter it. Returns its
 * path.
 */
export function makeRayFolder(names: Names, uid: number): string {
  const ray = join(names.folder, 'ray')
  // An interrupted job has left it, and may have replaced `output` with a link.
  if (existsSync(ray)) return ray
  for (const path of [ray, join(ray, 'output')]) {
    mkdirSync(path, { recursive: true, mode: 0o700 })
    giveToJob(path, uid)
  }
  return ray
}

function parentsOf(path: string): string[] {
  const parents: string[] = []
  for (let parent = dirname(path); parent !== '/'; parent = dirname(parent)) parents.unshift(parent)
  return parents
}
