/**
 * Only wheels are installed. If the newest release of a package depends on one that has none, uv goes back to an older
 * release without a word, where pip on the user's machine builds the dependency: `hydra-core` is 0.11 and not 1.3.
 */
import type { PinnedRequirement } from './own-source.ts'
import type { LockEntry } from './requirements.ts'
import type { UvEnd } from './uv.ts'

/** @param pins versions to which uv has to keep */
type AskUv = (lines: readonly PinnedRequirement[], flags: string, pins: string) => Promise<UvEnd<LockEntry[]>>

/** The listed packages that are older in the lock than their lines allow, for lack of a wheel, for people. */
export async function heldBack(
  ask: AskUv,
  requirements: readonly PinnedRequirement[],
  lock: readonly LockEntry[]
): Promise<string[]> {
  const locked = new Map(lock.map(({ name, version }) => [name, version]))
  const lines = requirements.filter(({ name }) => locked.has(name))
  if (lines.every(({ version, isConstraint }) => version !== '' || isConstraint === true)) return []
  const newest = await ask(lines, ' --no-deps', '')
  const changes: string[] = []
  for (const { name, version } of 'result' in newest ? newest.result : []) {
    const found = locked.get(name)
    if (found === undefined || found === version) continue
    // A conflict between packages holds one back on the user's machine too.
    const own = lines.filter((each) => each.name === name)
    const end = await ask(own, '', `${name}==${version}\n`)
    if ('output' in end && /no\s+usable\s+wheels/.test(end.output))
      changes.push(`${name} ${found} instead of ${version}, which depends on a package without a wheel`)
  }
  return changes
}
