/**
 * The job API routes `/replica` and `/saved-replica`, served on the job's private network. Through them, the head
 * member (which has the primary copy of the job's checkpoint storage) replicates a storage to this member.
 */
import { JobApiRefusal, type JobApiRoute, jsonOf, lengthOf, pathOf, reply } from '../job-api/route.ts'
import { isEntry, isOp, isVersion } from './entry.ts'
import type { ReceivedObject, DiskStore } from './disk-store.ts'
import { PROGRAM_STORAGE } from './room.ts'

const MAX_INDEX_BYTES = 8 * 1024 * 1024
/** The head member sends changes sequentially, plus a ping every second. */
const MAX_REQUESTS = 16

/** Maximum received objects that no change refers to yet. The oldest is dropped first. */
const MAX_PENDING_OBJECTS = 64

/**
 * Creates the route. The last parameter selects which of the job's two storages it serves. With `sparesDisk`, objects
 * are rejected when disk space is low.
 * @param storeOf opens this member's store on the first request
 * @param maxBytes the size limit for one storage on this member's disk
 */
export function replicaRoute(
  storeOf: () => Promise<DiskStore>,
  maxBytes: number,
  { replicaPath: prefix, sparesDisk } = PROGRAM_STORAGE
): JobApiRoute {
  const pendingObjects = new Map<string, ReceivedObject>()
  /**
   * The number of objects that this member has requested for a full sync. All of them are kept until the index arrives,
   * in addition to `MAX_PENDING_OBJECTS`.
   */
  let requestedCount = 0
  const addPending = async (received: ReceivedObject): Promise<void> => {
    await pendingObjects.get(received.sha256)?.release()
    pendingObjects.set(received.sha256, received)
    if (pendingObjects.size <= MAX_PENDING_OBJECTS + requestedCount) return
    const [[oldestDigest, oldestObject] = []] = pendingObjects
    if (oldestDigest !== undefined) pendingObjects.delete(oldestDigest)
    await oldestObject?.release()
  }
  const releasePending = async (): Promise<void> => {
    for (const [sha256, received] of pendingObjects) {
      pendingObjects.delete(sha256)
      await received.release()
    }
  }
  return {
    prefix,
    maxRequests: MAX_REQUESTS,
    async handle(request, response) {
      const store = await storeOf()
      const [, , action = '', sha256 = ''] = pathOf(request).split('/')
      if (action === 'object' && request.method === 'PUT' && /^[0-9a-f]{64}$/.test(sha256)) {
        const sizeBytes = lengthOf(request)
        if (sparesDisk) await store.spareDisk(sizeBytes)
        await addPending(await store.receive(request, maxBytes, { sizeBytes, sha256 }))
        return reply(response, 204)
      }
      if (request.method !== 'POST') throw new JobApiRefusal(405, 'not a call of a replica')
      const body = action === 'version' ? {} : ((await jsonOf(request, MAX_INDEX_BYTES)) as Record<string, unknown>)
      const result = await handleAction(store, action, body)
      if (action === 'missing') requestedCount = (result as { missing: string[] }).missing.length
      if (action === 'reset') requestedCount = 0
      if (action === 'op' || action === 'reset') await releasePending()
      reply(response, result === undefined ? 204 : 200, result)
    }
  }
}

async function handleAction(store: DiskStore, action: string, body: Record<string, unknown>): Promise<unknown> {
  const { version, op, entries, missing = [] } = body
  switch (action) {
    case 'version':
      return store.version
    case 'missing': {
      const digests = new Set(parseEntries(entries).map(({ sha256 }) => sha256))
      return { missing: [...digests].filter((sha256) => sha256 !== '' && !store.has(sha256)) }
    }
    case 'reset': {
      const newEntries = parseEntries(entries)
      if (!isVersion(version)) throw new JobApiRefusal(400, 'the version is not valid')
      // Objects that the primary also lacks are recorded as missing here.
      const missingOnPrimary = new Set(Array.isArray(missing) ? (missing as unknown[]) : [])
      if (newEntries.some(({ sha256 }) => sha256 !== '' && !store.has(sha256) && !missingOnPrimary.has(sha256)))
        throw new JobApiRefusal(409, 'objects are missing')
      await store.reset(version, newEntries)
      return undefined
    }
    case 'op': {
      if (!isVersion(version) || !isOp(op)) throw new JobApiRefusal(400, 'the version or the change is not valid')
      const { attempt, seq } = store.version
      if (attempt !== version.attempt || seq + 1 !== version.seq)
        throw new JobApiRefusal(409, 'an earlier change is missing here')
      if (op.op === 'put' && op.entry.sha256 !== '' && !store.has(op.entry.sha256))
        throw new JobApiRefusal(409, 'the object of the change is missing here')
      await store.apply(op)
      return undefined
    }
    default:
      throw new JobApiRefusal(404, 'not a call of a replica')
  }
}

function parseEntries(value: unknown): ReturnType<DiskStore['entries']> {
  if (!Array.isArray(value) || !value.every(isEntry)) throw new JobApiRefusal(400, 'the entries are not valid')
  return value
}
