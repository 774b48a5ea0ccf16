/** The SHA-256 of an archive. It continues from that of the last one, shortly before the first group that differs. */
import { createHash, type Hash } from 'node:crypto'
import { pacer } from '../../../core/disk/file-calls.ts'
import type { ListedGroup } from './group-list.ts'
import { FRAME_END, FRAME_START } from '../segments.ts'

const STATE_EVERY_BYTES = 1 << 20

export interface ArchiveDigest {
  sha256: string
  groups: readonly ListedGroup[]
  /** The hash after the first `count` groups. */
  states: ReadonlyArray<{ count: number; hash: Hash }>
}

export async function digestOfGroups<Group extends ListedGroup>(
  groups: readonly Group[],
  read: (group: Group) => Iterable<Buffer>,
  earlier: ArchiveDigest | undefined
): Promise<ArchiveDigest> {
  const changedAt = groups.findIndex(({ digest }, at) => digest !== earlier?.groups[at]?.digest)
  const states = (earlier?.states ?? []).filter(({ count }) => count <= (changedAt < 0 ? groups.length : changedAt))
  const hash = states.at(-1)?.hash.copy() ?? createHash('sha256').update(FRAME_START)
  const pause = pacer()
  let count = states.at(-1)?.count ?? 0
  let bytesSinceState = 0
  for (const group of groups.slice(count)) {
    for (const piece of read(group)) {
      hash.update(piece)
      await pause()
    }
    count += 1
    bytesSinceState += group.length
    if (bytesSinceState < STATE_EVERY_BYTES) continue
    states.push({ count, hash: hash.copy() })
    bytesSinceState = 0
  }
  return { sha256: hash.update(FRAME_END).digest('hex'), groups, states }
}
