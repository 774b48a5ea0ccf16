/**
 * Computes an archive's SHA-256 incrementally. An archive is a sequence of independently compressed groups of entries.
 * Hashing resumes from a state that was saved for the previous archive, shortly before the first changed group.
 */
import { createHash, type Hash } from 'node:crypto'
import { pacer } from '../../../core/disk/file-calls.ts'
import type { ListedGroup } from './group-list.ts'
import { FRAME_END, FRAME_START } from '../segments.ts'

const STATE_INTERVAL_BYTES = 1 << 20

export interface ArchiveDigest {
  sha256: string
  groups: readonly ListedGroup[]
  /** Saved hash states, each covering the first `count` groups. */
  states: ReadonlyArray<{ count: number; hash: Hash }>
}

export async function digestOfGroups<Group extends ListedGroup>(
  groups: readonly Group[],
  read: (group: Group) => Iterable<Buffer>,
  previous: ArchiveDigest | undefined
): Promise<ArchiveDigest> {
  const firstChangedIndex = groups.findIndex(({ digest }, at) => digest !== previous?.groups[at]?.digest)
  const states = (previous?.states ?? []).filter(
    ({ count }) => count <= (firstChangedIndex < 0 ? groups.length : firstChangedIndex)
  )
  const hash = states.at(-1)?.hash.copy() ?? createHash('sha256').update(FRAME_START)
  const pause = pacer()
  let count = states.at(-1)?.count ?? 0
  let bytesSinceState = 0
  for (const group of groups.slice(count)) {
    for (const chunk of read(group)) {
      hash.update(chunk)
      await pause()
    }
    count += 1
    bytesSinceState += group.length
    if (bytesSinceState < STATE_INTERVAL_BYTES) continue
    states.push({ count, hash: hash.copy() })
    bytesSinceState = 0
  }
  return { sha256: hash.update(FRAME_END).digest('hex'), groups, states }
}
