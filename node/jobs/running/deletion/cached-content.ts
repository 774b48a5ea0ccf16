/**
 * Deletes content-addressed data that jobs can share: datasets, images, stored results and Python environments. A claim
 * records that a requester uses some content, which is deleted only when no claim is left.
 */
import type { Digest } from '../../../../protocol/messages/messages.ts'
import { takesUnits } from '../../../../protocol/provider/lease-phases.ts'
import type { RequestedJob } from '../../../../protocol/provider/redact.ts'
import type { Remaining } from '../../../files/transfer/deletion.ts'
import { eraseEnvironment, hasEnvironment, isBuilding, locksOf } from '../../../lease/environment/layers/erase.ts'
import { eraseSetupResults } from '../../../lease/environment/layers/setup-results.ts'
import type { JobClaim } from '../../hosted/claims.ts'
import { EMPTY_LOCK, manifestsOf } from './claim-recorder.ts'
import { type DeletionParts, deletionPendingError } from './parts.ts'

interface Content {
  digest: Digest
  isCached: boolean
  /** Another job of the same requester needs it. */
  isNeeded: boolean
  /** Resolves with false if a lease holds it. */
  remove: () => Promise<boolean>
}

/** Drops the requester's claim, and deletes the content if no claim is left. Otherwise returns why it is retained. */
async function releaseClaim(
  { claims }: DeletionParts,
  { requester }: RequestedJob,
  { digest, isCached: isHere, isNeeded, remove }: Content
): Promise<Remaining['reason'] | undefined> {
  if (isNeeded) return 'in-use'
  const isShared = isHere && (await claims.claimantsOf(digest)).some((peer) => peer !== requester)
  if (isHere && !isShared && !(await remove())) return 'in-use'
  await claims.release(digest, requester)
  return isShared ? 'other-requester' : undefined
}

/** Deletes a job's datasets, images and stored results (`claim.kept`). Returns the content that is retained. */
export async function deleteData(parts: DeletionParts, request: RequestedJob, claim: JobClaim): Promise<Remaining[]> {
  const { bulk, claims, hosting, interpreter } = parts
  const ownDigests = [...new Set([...claim.data, ...claim.kept])]
  if (ownDigests.length === 0) return []
  await bulk.openCache()
  const { cache } = bulk
  const images = await hosting.storedImages()
  // Versions of a dataset or image share files, so find the other manifests that overlap with this job's. The pairs are
  // saved, because a retry could no longer find them after a partial deletion.
  const overlapPairs: string[] = []
  for (const digest of ownDigests)
    for (const other of [...(await cache.overlapping(digest)), ...(images?.overlapping(digest) ?? [])])
      if (!ownDigests.includes(other)) overlapPairs.push(`${digest} ${other}`)
  const { overlaps } = await claims.add(request, { overlaps: overlapPairs })
  const remaining = new Map<string, Remaining>()
  for (const [ownDigest = '', digest = ownDigest] of [...ownDigests, ...overlaps].map((pair) => pair.split(' '))) {
    const isLeased = Object.values(interpreter.state.provider.table.leases).some(
      (row) => row.requester === request.requester && takesUnits(row.phase) && manifestsOf(row).includes(digest)
    )
    const reason = await releaseClaim(parts, request, {
      digest,
      isCached: cache.has(digest) || images?.images.includes(digest) === true,
      isNeeded: isLeased,
      async remove() {
        // A stored result may be the only copy, so it is deleted only with the job that produced it.
        if (cache.isKept(digest) && !claim.kept.includes(digest)) return false
        return (await cache.remove(digest)) && (await images?.removeImage(digest)) !== false
      }
    })
    // Report the requester's own digest, because the overlapping manifest's digest would give access to somebody else's
    // files.
    if (reason !== undefined) remaining.set(`${ownDigest} ${reason}`, { kind: 'data', digest: ownDigest, reason })
  }
  if ((await images?.removeOrphans()) === false) throw deletionPendingError('an image is still being unpacked')
  return [...remaining.values()]
}

/**
 * Deletes a job's Python environments, each identified by the digest of its lock file. Returns those that are retained.
 */
export async function deleteEnvironments(
  parts: DeletionParts,
  request: RequestedJob,
  claim: JobClaim
): Promise<Remaining[]> {
  const remaining: Remaining[] = []
  for (const dir of claim.environmentDirs) {
    await eraseSetupResults(dir, { self: parts.self, requester: request.requester })
    const locks = new Set(claim.locks)
    for (const requirements of claim.requirements) {
      if (await isBuilding(dir, requirements)) throw deletionPendingError('its requirements are still being resolved')
      for (const lock of await locksOf(dir, requirements)) locks.add(lock)
    }
    for (const digest of locks) {
      const remove = async (): Promise<boolean> => await eraseEnvironment(dir, digest)
      const reason = await releaseClaim(parts, request, {
        digest,
        isCached: await hasEnvironment(dir, digest),
        isNeeded: false,
        remove
      })
      if (reason !== undefined && digest !== EMPTY_LOCK) remaining.push({ kind: 'environment', digest, reason })
    }
  }
  return remaining
}
