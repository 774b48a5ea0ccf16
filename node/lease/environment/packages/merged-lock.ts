/** Merges the locks of several CPU architectures into one. */
import type { LockEntry } from './requirements.ts'

/** The names that Python's tools have for a CPU architecture. */
export interface Architecture {
  /** Python's `platform.machine()`. */
  name: string
  /** For uv's `--python-platform`. */
  platform: string
}

const ARCHITECTURES: ReadonlyMap<string, Architecture> = new Map([
  ['x64', { name: 'x86_64', platform: 'x86_64-unknown-linux-gnu' }],
  ['arm64', { name: 'aarch64', platform: 'aarch64-unknown-linux-gnu' }]
])

/** Takes a `process.arch` value such as `x64`. Returns undefined for an unknown one, since a peer may send anything. */
export function architectureOf(arch: string): Architecture | undefined {
  return ARCHITECTURES.get(arch)
}

/**
 * Merges locks, keyed by architecture name. A package that has the same version everywhere gets one entry with all
 * hashes. Other packages get a `platform_machine` marker.
 */
export function mergeLocks(locks: ReadonlyMap<string, readonly LockEntry[]>): LockEntry[] {
  const allEntries = [...locks].flatMap(([architecture, lock]) => lock.map((entry) => ({ architecture, entry })))
  const groups = Map.groupBy(allEntries, ({ entry: { name, version } }) => `${name}==${version}`)
  return [...groups.values()].flatMap((rows) => {
    if (rows.length < locks.size)
      return rows.map(({ architecture, entry }) => ({ ...entry, marker: `platform_machine == "${architecture}"` }))
    const [{ entry } = rows[0]!] = rows
    return [{ ...entry, hashes: [...new Set(rows.flatMap((row) => row.entry.hashes))] }]
  })
}
