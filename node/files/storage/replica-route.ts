/**
 * `/replica` and `/saved-replica` of a job API server in the job's mesh: here the head's member keeps the second copy
 * of a storage.
 */
import { JobApiRefusal, type JobApiRoute, jsonOf, lengthOf, pathOf, reply } from '../job-api/route.ts'
import { isEntry, isOp, isVersion } from './entry.ts'
import type { ReceivedObject, DiskStore } from './disk-store.ts'
import { PROGRAM_ROOM } from './room.ts'

const MAX_INDEX_BYTES = 8 * 1024 * 1024
/** The head's member sends one change after the other, and a ping every second. */
const MAX_REQUESTS = 16

/** Most objects that wait for the change that names them; the oldest is dropped first. */
const MAX_WAITING = 64

/**
 * The route.
 * @param storeOf opens this member's store, at the first request
 * @param maxBytes limit for one storage on this member's disk
 */
export function replicaRoute(
  storeOf: () => Promise<DiskStore>,
  maxBytes: number,
  { replicaPath: prefix, sparesDisk } = PROGRAM_ROOM
): JobApiRoute {
  const waiting = new Map<string, ReceivedObject>()
  /**
   * Number of objects that this member has asked for to complete a whole copy. They wait for its index, however many
   * they are.
   */
  let requested = 0
  const keep = async (received: ReceivedObject): Promise<void> => {
    await waiting.get(received.sha256)?.release()
    waiting.set(received.sha256, received)
    if (waiting.size <= MAX_WAITING + requested) return
    const [[oldest, first] = []] = waiting
    if (oldest !== undefined) waiting.delete(oldest)
    await first?.release()
  }
  const settle = async (): Promise<void> => {
    for (const [sha256, received] of waiting) {
      waiting.delete(sha256)
      await received.release()
    }
  }
  return {
    prefix,
    maxRequests: MAX_REQUESTS,
    async handle(request, response) {
      const store = await storeOf()
      const [, , what = '', sha256 = ''] = pathOf(request).split('/')
      if (what === 'object' && request.method === 'PUT' && /^[0-9a-f]{64}$/.test(sha256)) {
        const sizeBytes = lengthOf(request)
        if (sparesDisk) await store.spareDisk(sizeBytes)
        await keep(await store.receive(request, maxBytes, { sizeBytes, sha256 }))
        return reply(response, 204)
      }
      if (request.method !== 'POST') throw new JobApiRefusal(405, 'not a call of a replica')
      const body = what === 'version' ? {} : ((await jsonOf(request, MAX_INDEX_BYTES)) as Record<string, unknown>)
      const answer = await answerTo(store, what, body)
      if (what === 'missing') requested = (answer as { missing: string[] }).missing.length
      if (what === 'reset') requested = 0
      if (what === 'op' || what === 'reset') await settle()
      reply(response, answer === undefined ? 204 : 200, answer)
    }
  }
}

async function answerTo(store: DiskStore, what: string, body: Record<string, unknown>): Promise<unknown> {
  const { version, op, entries, missing = [] } = body
  switch (what) {
    case 'version':
      return store.version
    case 'missing': {
      const digests = new Set(entriesOf(entries).map(({ sha256 }) => sha256))
      return { missing: [...digests].filter((sha256) => sha256 !== '' && !store.has(sha256)) }
    }
    case 'reset': {
      const all = entriesOf(entries)
      if (!isVersion(version)) throw new JobApiRefusal(400, 'the version is not valid')
      // Objects that the first copy lacks too are recorded as missing here.
      const excused = new Set(Array.isArray(missing) ? (missing as unknown[]) : [])
      if (all.some(({ sha256 }) => sha256 !== '' && !store.has(sha256) && !excused.has(sha256)))
        throw new JobApiRefusal(409, 'objects are missing')
      await store.reset(version, all)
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

function entriesOf(value: unknown): ReturnType<DiskStore['entries']> {
  if (!Array.isArray(value) || !value.every(isEntry)) throw new JobApiRefusal(400, 'the entries are not valid')
  return value
}
