/**
 * Checks package-lock.json for mistakes that npm does not detect. `node scripts/lockfile.ts --complete` also adds
 * missing optional packages. These go missing if the lockfile was generated against a registry that has packages for
 * only one platform, and `npm ci` then fails on every platform ("Missing: … from lock file").
 */
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { ROOT } from './root.ts'

/** An entry of the lockfile's `packages`, with the fields that are used here. */
export interface LockEntry {
  name?: string
  version: string
  dependencies?: Record<string, string>
  optionalDependencies?: Record<string, string>
  dev?: boolean
  optional?: boolean
  os?: string[]
  cpu?: string[]
  libc?: string[]
}

/** Content of package-lock.json, with lockfileVersion 3. */
export interface Lockfile {
  packages: Record<string, LockEntry>
}

const LOCKFILE = join(ROOT, 'package-lock.json')
const OPERATING_SYSTEMS = ['android', 'darwin', 'freebsd', 'linux', 'openharmony', 'win32']
const CPU_TYPES = ['arm64', 'arm', 'ia32', 'ppc64', 'riscv64', 's390x', 'x64']

/** Reads the lockfile of this repository. */
export function readLockfile(): Lockfile {
  return JSON.parse(readFileSync(LOCKFILE, 'utf8')) as Lockfile
}

/** Optional packages that the lockfile lacks, as [name, exact version, entry that depends on it]. */
export function missingOptional(lock: Lockfile): [string, string, LockEntry][] {
  return Object.values(lock.packages).flatMap((entry) =>
    Object.entries(entry.optionalDependencies ?? {})
      .filter(([name]) => lock.packages[`node_modules/${name}`] === undefined)
      .map(([name, version]): [string, string, LockEntry] => [name, version, entry])
  )
}

/** Returns one message per problem in a lockfile. */
export function checkLockfile(lock: Lockfile): string[] {
  const problems = missingOptional(lock).map(
    ([name]) => `package-lock.json lacks ${name}: run \`node scripts/lockfile.ts --complete\``
  )
  const gossip = lock.packages['node_modules/@chainsafe/libp2p-gossipsub']
  const [major = 0, minor = 0, patch = 0] = (gossip?.version ?? '').split('.').map(Number)
  const isRecentEnough = major * 1e6 + minor * 1e3 + patch >= 17_001_001
  if (gossip?.name !== '@libp2p/gossipsub' || !isRecentEnough) {
    problems.push(
      'package.json must have "@chainsafe/libp2p-gossipsub": "npm:@libp2p/gossipsub@17.1.1" or newer: the package under the old name ends at 14.1.2, delivers nothing on libp2p 3 and has an unfixed advisory'
    )
  }
  return problems
}

/** Derives the `os`, `cpu` and `libc` fields of a native package from its name. */
export function platformOf(name: string): Pick<LockEntry, 'os' | 'cpu' | 'libc'> {
  const nameParts = name.split(/[/-]/)
  const os = OPERATING_SYSTEMS.find((word) => nameParts.includes(word))
  const cpu = CPU_TYPES.find((word) => nameParts.includes(word))
  if (os === undefined || cpu === undefined)
    throw new Error(`${name}: its name does not contain a platform; add it to package-lock.json by hand`)
  const libc = nameParts.some((word) => word.startsWith('musl'))
    ? 'musl'
    : nameParts.some((word) => word.startsWith('gnu'))
      ? 'glibc'
      : undefined
  return { cpu: [cpu], ...(os === 'linux' && libc !== undefined ? { libc: [libc] } : {}), os: [os] }
}

/** Adds the missing optional packages. They have no `integrity`, which npm then gets from the registry. */
export function completeLockfile(lock: Lockfile): Lockfile {
  const packages = { ...lock.packages }
  for (const [name, version, dependent] of missingOptional(lock)) {
    packages[`node_modules/${name}`] = {
      version,
      ...(dependent.dev === true ? { dev: true } : {}),
      optional: true,
      ...platformOf(name)
    }
  }
  const sorted = Object.entries(packages).sort(([a], [b]) => a.localeCompare(b, 'en'))
  return { ...lock, packages: Object.fromEntries(sorted) }
}

if (import.meta.main) {
  const lock = readLockfile()
  const fixed = process.argv.includes('--complete') ? completeLockfile(lock) : lock
  if (missingOptional(lock).length > missingOptional(fixed).length)
    writeFileSync(LOCKFILE, `${JSON.stringify(fixed, null, 2)}\n`)
  const remainingProblems = checkLockfile(fixed)
  for (const line of remainingProblems) console.error(line)
  process.exitCode = remainingProblems.length === 0 ? 0 : 1
}
