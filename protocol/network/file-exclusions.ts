/**
 * Exclusions are temporary bans signed by a network's maintainers. Colluding maintainers could ban anyone, so a ban is
 * limited to 90 days a year unless it carries a proof that every node verifies itself.
 */
import { wire } from '../../proto/wire.ts'
import type { Malformed } from '../errors.ts'
import type { PeerId } from '../messages/messages.ts'
import type { NetworkFile } from './file.ts'
import { keyOfPeer } from './file-wire.ts'

export interface Exclusion {
  peer: PeerId
  /** The human-readable reason. */
  why: string
  untilMs: number
  /** A double-lease proof: the peer's own signed statements that it leased one unit to two jobs at once. */
  proof?: Uint8Array
}

const DAY_MS = 86_400_000
/** The longest ban without a proof, counted both from the file's creation and from when a node first saw the ban. */
export const MAX_UNPROVEN_MS: number = 90 * DAY_MS
/** After this time a peer can be excluded without a proof again. */
const FIRST_SEEN_TTL_MS = 365 * DAY_MS
export const MAX_EXCLUSIONS = 256
export const MAX_LIST_BYTES: number = 512 * 1024
export const MAX_WHY_CHARS = 200

/** Whether these bytes are a valid double-lease proof against the peer. */
export type VerifyProof = (peer: PeerId, proof: Uint8Array) => boolean

/** Sorted, so that the same exclusions always have the same digest. */
export function encodeExclusions(exclusions: readonly Exclusion[]): Uint8Array {
  const sorted = [...exclusions].sort((a, b) => (a.peer < b.peer ? -1 : 1))
  const rows = sorted.map(({ untilMs, ...rest }) => ({ ...rest, until: untilMs }))
  return new Uint8Array(wire.ExclusionList.encode({ exclusions: rows }).finish())
}

/** Decodes and validates a network file's ban list. The caller has already verified its digest. */
export function readExclusions(bytes: Uint8Array, file: Pick<NetworkFile, 'madeAt'>): Exclusion[] | Malformed {
  if (bytes.length > MAX_LIST_BYTES)
    return { field: 'exclusions', reason: `have ${bytes.length} bytes, at most ${MAX_LIST_BYTES}` }
  let rows: wire.IExclusion[]
  try {
    rows = wire.ExclusionList.decode(bytes).exclusions
  } catch {
    return { field: 'exclusions', reason: 'cannot be decoded' }
  }
  const list = rows.map(({ peer, why, until, proof }) => ({
    peer: peer ?? '',
    why: why ?? '',
    untilMs: until ?? 0,
    ...(proof === undefined || proof === null || proof.length === 0 ? {} : { proof: new Uint8Array(proof) })
  }))
  return exclusionsProblem(list, file) ?? list
}

export function exclusionsProblem(
  list: readonly Exclusion[],
  { madeAt }: Pick<NetworkFile, 'madeAt'>
): Malformed | undefined {
  if (list.length > MAX_EXCLUSIONS)
    return { field: 'exclusions', reason: `are ${list.length}, at most ${MAX_EXCLUSIONS}` }
  if (new Set(list.map(({ peer }) => peer)).size < list.length)
    return { field: 'exclusions', reason: 'list a peer twice' }
  for (const { peer, why, untilMs, proof } of list) {
    if (keyOfPeer(peer) === undefined)
      return { field: 'exclusions', reason: `name ${JSON.stringify(peer)}, which is not a peer id` }
    if (why.trim() === '' || why.length > MAX_WHY_CHARS)
      return {
        field: 'exclusions',
        reason: `do not say in at most ${MAX_WHY_CHARS} characters why ${peer} is excluded`
      }
    if (proof === undefined && untilMs > madeAt + MAX_UNPROVEN_MS)
      return { field: 'exclusions', reason: `have no proof against ${peer}, and then last for 90 days at most` }
  }
  return undefined
}

/** When this node first saw each peer's ban, by its own clock. */
export type FirstSeen = Readonly<Record<PeerId, number>>

/**
 * The bans in effect. An unproven ban also expires relative to `firstSeen`, so that neither a wrong clock nor a
 * reissued ban can extend it.
 */
export function activeExclusions(
  list: readonly Exclusion[],
  { firstSeen, nowMs, verify }: { firstSeen: FirstSeen; nowMs: number; verify: VerifyProof }
): Exclusion[] {
  return list.filter(({ peer, untilMs, proof }) => {
    if (untilMs <= nowMs) return false
    if (nowMs < (firstSeen[peer] ?? nowMs) + MAX_UNPROVEN_MS) return true
    return proof !== undefined && verify(peer, proof)
  })
}

/** Records newly seen bans, and forgets those first seen over a year ago. */
export function updateFirstSeen(firstSeen: FirstSeen, list: readonly Exclusion[], nowMs: number): FirstSeen {
  // Clamp future times, which were recorded while the clock was wrong.
  const kept = Object.entries(firstSeen)
    .filter(([, at]) => nowMs - at < FIRST_SEEN_TTL_MS)
    .map(([peer, at]) => [peer, Math.min(at, nowMs)] as const)
  return Object.fromEntries([...list.map(({ peer }) => [peer, nowMs] as const), ...kept])
}
