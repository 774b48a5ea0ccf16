/**
 * Restores a job's checkpoint storage from earlier attempts. Of the holders (the nodes that have a copy), it uses the
 * one with the newest version.
 */
import { Readable } from 'node:stream'
import { setTimeout as delay } from 'node:timers/promises'
import type { JobId, PeerId } from '../../../protocol/messages/messages.ts'
import { compareVersions, type StorageEntry, type StorageIndex, type StorageVersion } from './entry.ts'
import type { ReceivedObject, DiskStore } from './disk-store.ts'

/** The timeout for fetching a holder's index. */
const INDEX_TIMEOUT_MS = 10_000
/** Higher than any real sequence number. Accepting a larger one from a holder would leave no room to increment it. */
const MAX_SEQ = 2 ** 48
/** If no holder responds and the local store is empty, the holders are retried with backoff for this long. */
const RESTORE_TIMEOUT_MS = 30_000
/** Attempts per object, each across all holders. An object that still fails is fetched when it is read. */
const MAX_TRIES = 3
const RETRY_DELAY_MS = 200

/**
 * The transport to the holders, which is libp2p outside of tests. Both methods reject if the holder is unreachable or
 * lacks the data.
 */
export interface StorageSource {
  index(holder: PeerId, signal: AbortSignal, localVersion?: StorageVersion): Promise<StorageIndex>
  object(holder: PeerId, sha256: string, signal: AbortSignal): Promise<Readable>
}

export interface RestoreOptions {
  job: JobId
  attempt: number
  store: DiskStore
  source: StorageSource
  /** In order of preference, excluding this node. */
  holders: readonly PeerId[]
  maxBytes: number
  /**
   * Set for the requester's copy of a storage that is in use, whose version belongs to the current attempt instead of
   * an earlier one. It replaces the previous copy only once complete, since the provider may leave midway.
   */
  isCopy?: true
  /**
   * Whether this member replaces a lost head member, which had the primary copy. Versions of the current attempt are
   * then accepted too.
   */
  isTakeover?: boolean
  /** @default 30000 */
  restoreTimeoutMs?: number | undefined
  signal: AbortSignal
  emit: (event: string, fields: Record<string, unknown>) => void
}

/**
 * Updates the store to the newest version that any holder has, and stamps it with the new attempt's number. Objects
 * that no holder can send now stay in the index as missing, for `fetchMissing` to retry.
 */
export async function restoreStorage(options: RestoreOptions): Promise<void> {
  const { attempt, store, emit } = options
  const indexes = await fetchIndexesWithRetry(options)
  const [newest] = indexes
  const isNewer = newest !== undefined && compareVersions(newest.index.version, store.version) > 0
  const { version, entries } = isNewer ? newest.index : { version: store.version, entries: store.entries() }
  const receivedObjects = await fetchObjects({ ...options, holders: indexes.map(({ holder }) => holder) }, entries)
  const isIncomplete = options.isCopy === true && entries.some(({ sha256 }) => sha256 !== '' && !store.has(sha256))
  if (!isIncomplete) await store.reset({ attempt, seq: version.seq }, entries)
  for (const received of receivedObjects) await received.release()
  if (isIncomplete) return
  const missing = store.missing()
  for (const { key } of missing) emit('storage:missing', { key })
  const stats = { files: entries.length, missing: missing.length, bytes: store.bytes }
  if (isNewer) emit('storage:restored', { peer: newest.holder, ...stats })
  else if (entries.length > 0) emit('storage:kept', stats)
}

/** Tries all holders again for a missing object. Rejects with each holder's error. */
export async function fetchMissing(options: RestoreOptions, entry: StorageEntry): Promise<void> {
  const { peer, received } = await receiveFromHolders(options, entry)
  await received.release()
  options.emit('storage:found', { peer, key: entry.key })
}

/**
 * Retries until a holder responds or the restore timeout passes. Holders require a ticket (a permission signed by the
 * requester), so all requests fail while the requester is offline. A brief outage must not start the job with an empty
 * storage: its writes would then supersede all earlier data.
 */
async function fetchIndexesWithRetry(options: RestoreOptions): ReturnType<typeof fetchIndexes> {
  const { store, holders, signal, restoreTimeoutMs = RESTORE_TIMEOUT_MS } = options
  for (let pauseMs = 500, pausedMs = 0; ; pausedMs += pauseMs, pauseMs *= 2) {
    const indexes = await fetchIndexes(options)
    const isDone = indexes.length > 0 || holders.length === 0 || store.entries().length > 0
    if (isDone || pausedMs + pauseMs > restoreTimeoutMs) return indexes
    await delay(pauseMs, undefined, { signal })
  }
}

/** The indexes of all holders that respond, newest first. Ties keep the order of `holders`. */
async function fetchIndexes({
  attempt,
  isCopy,
  isTakeover,
  holders,
  source,
  signal,
  emit
}: RestoreOptions): Promise<Array<{ holder: PeerId; index: StorageIndex }>> {
  const maxAttempt = isCopy === true || isTakeover === true ? attempt : attempt - 1
  const requests = holders.map(async (holder) => {
    try {
      const index = await source.index(holder, AbortSignal.any([signal, AbortSignal.timeout(INDEX_TIMEOUT_MS)]))
      const { version } = index
      if (version.attempt > maxAttempt || version.seq > MAX_SEQ)
        throw new Error('it claims a later version than there can be')
      return [{ holder, index }]
    } catch (error) {
      emit('storage:holder-away', { peer: holder, reason: (error as Error).message })
      return []
    }
  })
  const indexes = (await Promise.all(requests)).flat()
  return indexes.sort((a, b) => compareVersions(b.index.version, a.index.version))
}

/** Fetches the objects that are not on this disk. The caller releases them once entries refer to them. */
async function fetchObjects(options: RestoreOptions, entries: readonly StorageEntry[]): Promise<ReceivedObject[]> {
  const wanted = new Map(entries.map((entry) => [entry.sha256, entry]))
  const receivedObjects: ReceivedObject[] = []
  for (const [sha256, entry] of wanted) {
    if (sha256 === '' || options.store.has(sha256)) continue
    const received = await fetchObject(options, entry)
    if (received !== undefined) receivedObjects.push(received)
    // A copy is worthless without it.
    else if (options.isCopy === true) break
  }
  return receivedObjects
}

/** Returns undefined if no holder can send the object now. */
async function fetchObject(options: RestoreOptions, entry: StorageEntry): Promise<ReceivedObject | undefined> {
  for (let tries = 1; options.holders.length > 0; tries++) {
    const result = await receiveFromHolders(options, entry).catch(() => undefined)
    if (result !== undefined || tries === MAX_TRIES) return result?.received
    await delay(RETRY_DELAY_MS * tries, undefined, { signal: options.signal })
  }
  return undefined
}

/** Tries each holder in turn. Rejects with each holder's error. */
async function receiveFromHolders(
  { holders, store, source, maxBytes, signal }: RestoreOptions,
  { sha256, sizeBytes }: StorageEntry
): Promise<{ peer: PeerId; received: ReceivedObject }> {
  const problems: string[] = []
  for (const peer of holders) {
    signal.throwIfAborted()
    try {
      const body = await source.object(peer, sha256, signal)
      return { peer, received: await store.receive(body, maxBytes, { sizeBytes, sha256 }) }
    } catch (error) {
      problems.push(`${peer}: ${(error as Error).message}`)
    }
  }
  throw new Error(problems.length === 0 ? 'no other node had it' : problems.join('; '))
}
