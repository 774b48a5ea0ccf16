/** Makes one lock of those for several architectures. */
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

/** Takes Node's name, such as `x64`. Undefined for an unknown one, since a peer may say anything. */
export function architectureOf(arch: string): Architecture | undefined {
  return ARCHITECTURES.get(arch)
}

/**
 * Merges locks by the names of their architectures. A package that all need in the same version has the wheels of all.
 * Others get a marker, which every version of Swarm understands.
 */
export function mergeLocks(locks: ReadonlyMap<string, readonly LockEntry[]>): LockEntry[] {
  const found = [...locks].flatMap(([architecture, lock]) => lock.map((entry) => ({ architecture, entry })))
  const groups = Map.groupBy(found, ({ entry: { name, version } }) => `${name}==${version}`)
  return [...groups.values()].flatMap((rows) => {
    if (rows.length < locks.size)
      return rows.map(({ architecture, entry }) => ({ ...entry, marker: `platform_machine == "${architecture}"` }))
    const [{ entry } = rows[0]!] = rows
    return [{ ...entry, hashes: [...new Set(rows.flatMap((row) => row.entry.hashes))] }]
  })
}
