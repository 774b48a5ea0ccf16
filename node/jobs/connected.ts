/** Joins what the members of a job have noted about process groups and connections (`lease/work/group-watch.ts`). */
import type { LeaseEnd } from '../../protocol/messages/end.ts'

/**
 * Whether a member has started a process group or an MPI world, and it is known that not all members were connected.
 * @param ends by rank, and undefined for a member that has not reported
 */
export function hasSeparateGroups(ends: ReadonlyArray<Pick<LeaseEnd, 'observed'> | undefined>): boolean {
  if (ends.some((end) => end?.observed?.isConfined)) return true
  if (ends.includes(undefined) || !ends.some((end) => end?.observed?.hasGroup)) return false
  const saw = (one: number, other: number): boolean => ends[one]?.observed?.reached?.includes(other) === true
  // Iteration also visits the ranks that it adds.
  const connected = new Set([0])
  for (const rank of connected)
    for (const other of ends.keys()) if (saw(rank, other) || saw(other, rank)) connected.add(other)
  return connected.size < ends.length
}
