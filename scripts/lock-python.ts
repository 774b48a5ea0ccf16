/**
 * Writes `node/lease/environment/python-lock.txt`: the exact packages of the managed Python environment, with their
 * wheel hashes for each supported Python version and CPU architecture. Run it after changing `REQUIREMENTS` in
 * `node/lease/environment/versions.ts`. `--upgrade` also upgrades all other packages. It needs an environment created
 * by `npm run setup`, with any Ray version. Usage: node scripts/lock-python.ts [--upgrade]
 */
import { execFileSync } from 'node:child_process'
import { existsSync, globSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { defaultDataDir } from '../node/core/config/index.ts'
import { LOCK_FILE, LOCKED_ARCHITECTURES, LOCKED_PYTHONS } from '../node/lease/environment/python-lock.ts'
import { parsePylock, preferencesOf } from '../node/lease/environment/packages/pylock.ts'
import { formatLock, type LockEntry, parseLock } from '../node/lease/environment/packages/requirements.ts'
import { REQUIREMENTS } from '../node/lease/environment/versions.ts'

/** The oldest glibc that the wheels must support: that of Debian 10 and RHEL 8. */
const LIBC = 'manylinux_2_28'

const TOML_TO_JSON = 'import json, sys, tomllib; print(json.dumps(tomllib.load(sys.stdin.buffer), default=str))'

/**
 * Resolves for one platform and Python version. Versions already in `output` are kept if they still satisfy the
 * requirements.
 */
function resolveFor(python: string, uv: string, target: string, minor: string, output: string): LockEntry[] {
  const flags = [
    '--python-version',
    minor,
    '--python-platform',
    target,
    '--only-binary=:all:',
    '--no-header',
    '--quiet'
  ]
  const env = { ...process.env, UV_NO_CONFIG: '1', UV_PYTHON_DOWNLOADS: 'never' }
  const input = `${REQUIREMENTS.join('\n')}\n`
  execFileSync(uv, ['pip', 'compile', '-', '-o', output, '--python', python, ...flags], { input, env })
  return parsePylock(
    execFileSync(python, ['-I', '-c', TOML_TO_JSON], { input: readFileSync(output), encoding: 'utf8' })
  )
}

/**
 * Merges the per-platform locks into one entry per package. Throws if platforms would get different packages or
 * versions.
 */
function merge(locks: ReadonlyArray<readonly LockEntry[]>): LockEntry[] {
  const merged = new Map<string, LockEntry>()
  for (const entry of locks.flat()) {
    const { version = entry.version, hashes = [] } = merged.get(entry.name) ?? {}
    if (version !== entry.version)
      throw new Error(`${entry.name} would be ${version} on one machine and ${entry.version} on another: pin it`)
    merged.set(entry.name, { ...entry, hashes: [...new Set([...hashes, ...entry.hashes])] })
  }
  const [first = []] = locks
  const platformSpecific = [...merged.keys()].find((name) =>
    locks.some((lock) => !lock.some((entry) => entry.name === name))
  )
  if (platformSpecific !== undefined)
    throw new Error(`not every machine needs ${platformSpecific}; ${first.length} packages were found`)
  return [...merged.values()]
}

// The new environment can only be built from the lock file, so use uv from an existing one.
const [uv] = globSync(join(defaultDataDir(), 'environments/ray-*/bin/uv'))
if (uv === undefined) throw new Error('no uv here; run npm run setup with the version before')
const python = join(uv, '../python')
const folder = mkdtempSync(join(tmpdir(), 'swarm-lock-'))
try {
  const output = join(folder, 'pylock.toml')
  if (!process.argv.includes('--upgrade') && existsSync(LOCK_FILE)) {
    const lockedVersions = parseLock(readFileSync(LOCK_FILE, 'utf8')).map(
      ({ name, version }) => [name, version] as const
    )
    writeFileSync(output, preferencesOf(new Map(lockedVersions)))
  }
  const locks = LOCKED_PYTHONS.flatMap((minor) =>
    LOCKED_ARCHITECTURES.map((arch) => {
      console.error(`Python ${minor} on ${arch}`)
      return resolveFor(python, uv, `${arch}-${LIBC}`, minor, output)
    })
  )
  writeFileSync(LOCK_FILE, formatLock(merge(locks)))
} finally {
  rmSync(folder, { recursive: true, force: true })
}
