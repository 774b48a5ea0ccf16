/** A job id is a hash of the requester and the trace id, so no other peer can claim it first. */
import { fromString } from 'uint8arrays/from-string'
import { toString } from 'uint8arrays/to-string'
import type { Hash } from './messages/envelope.ts'
import type { JobId, PeerId } from './messages/messages.ts'

/** How many bytes of the hash an id contains. */
const ID_BYTES = 8

/** A one-entry cache: in a simulation, all providers compute the same id in quick succession. */
let cached: { hash: Hash; requester: PeerId; trace: string; id: JobId } | undefined

/**
 * The id of a requester's job. The trace id is random, drawn once for each job, and part of all its offers and Award
 * messages.
 */
export function jobIdOf(hash: Hash, requester: PeerId, trace: string): JobId {
  if (cached?.trace === trace && cached.requester === requester && cached.hash === hash) return cached.id
  const digest = hash(fromString(`swarm/job/v1|${requester}|${trace}`))
  const id = `j-${toString(digest.subarray(0, ID_BYTES), 'hex')}`
  cached = { hash, requester, trace, id }
  return id
}
