/** Fetches what earlier attempts left in a job's storage, from the holder that has the newest version. */
import { Readable } from 'node:stream'
import { setTimeout as delay } from 'node:timers/promises'
import type { JobId, PeerId } from '../../../protocol/messages/messages.ts'
import { compareVersions, type StorageEntry, type StorageIndex, type StorageVersion } from './entry.ts'
import type { ReceivedObject, DiskStore } from './disk-store.ts'

/** Longest wait for a holder's index. */
const INDEX_MS = 10_000
/** Higher than any attempt can count. A holder that claims more would leave no room to count on. */
const MAX_SEQ = 2 ** 48
/**
 * If no holder answers and there is nothing on this disk, the holders are asked again, with growing pauses, for this
 * long.
 */
const RESTORE_TIMEOUT_MS = 30_000
/** Tries of each object at all holders. An object that does not arrive in these is fetched when it is read. */
const TRIES = 3
const PAUSE_MS = 200

/** How holders are asked: over libp2p on a real node. Both methods reject if the holder is away or has nothing. */
export interface StorageSource {
  index(holder: PeerId, signal: AbortSignal, have?: StorageVersion): Promise<StorageIndex>
  object(holder: PeerId, sha256: string, signal: AbortSignal): Promise<Readable>
}

export interface RestoreOptions {
  job: JobId
  attempt: number
  store: DiskStore
  source: StorageSource
  /** Best first, without this node. */
  holders: readonly PeerId[]
  maxBytes: number
  /**
   * Set for the requester's copy of a storage that is in use. Its version is then of the same attempt and not of an
   * earlier one. It replaces the previous copy only when it is complete, since the provider may leave in the middle.
   */
  isCopy?: true
  /** Whether this member takes the place of a lost head, so that versions of the same attempt count too. */
  isTakeover?: boolean
  /** @default 30000 */
  restoreTimeoutMs?: number | undefined
  signal: AbortSignal
  emit: (event: string, fields: Record<string, unknown>) => void
}

/**
 * Brings the store to the newest version that any holder has, and stamps it with the number of the new attempt. Objects
 * that no holder can send now stay in the index as missing; `fetchMissing` asks for them again.
 */
export async function restoreStorage(options: RestoreOptions): Promise<void> {
  const { attempt, store, emit } = options
  const found = await askPatiently(options)
  const [best] = found
  const isNewer = best !== undefined && compareVersions(best.index.version, store.version) > 0
  const { version, entries } = isNewer ? best.index : { version: store.version, entries: store.entries() }
  const held = await fetchObjects({ ...options, holders: found.map(({ holder }) => holder) }, entries)
  const isIncomplete = options.isCopy === true && entries.some(({ sha256 }) => sha256 !== '' && !store.has(sha256))
  if (!isIncomplete) await store.reset({ attempt, seq: version.seq }, entries)
  for (const received of held) await received.release()
  if (isIncomplete) return
  const missing = store.missing()
  for (const { key } of missing) emit('storage:missing', { key })
  const about = { files: entries.length, missing: missing.length, bytes: store.bytes }
  if (isNewer) emit('storage:restored', { peer: best.holder, ...about })
  else if (entries.length > 0) emit('storage:kept', about)
}

/** Asks all holders once more for a missing object. Rejects with the reason of each. */
export async function fetchMissing(options: RestoreOptions, entry: StorageEntry): Promise<void> {
  const { peer, received } = await receive(options, entry)
  await received.release()
  options.emit('storage:found', { peer, key: entry.key })
}

/**
 * Asks the holders until one answers, within the limit above. The requester gives the ticket that opens all holders; if
 * it is away for a moment, the run must not begin with an empty storage. Whatever that stored would count as newer than
 * everything that was there before.
 */
async function askPatiently(options: RestoreOptions): ReturnType<typeof askAll> {
  const { store, holders, signal, restoreTimeoutMs = RESTORE_TIMEOUT_MS } = options
  for (let pauseMs = 500, pausedMs = 0; ; pausedMs += pauseMs, pauseMs *= 2) {
    const found = await askAll(options)
    const isSettled = found.length > 0 || holders.length === 0 || store.entries().length > 0
    if (isSettled || pausedMs + pauseMs > restoreTimeoutMs) return found
    await delay(pauseMs, undefined, { signal })
  }
}

/** The indexes of all holders that answer: newest first, equal ones in the order of `holders`. */
async function askAll({
  attempt,
  isCopy,
  isTakeover,
  holders,
  source,
  signal,
  emit
}: RestoreOptions): Promise<Array<{ holder: PeerId; index: StorageIndex }>> {
  const last = isCopy === true || isTakeover === true ? attempt : attempt - 1
  const asked = holders.map(async (holder) => {
    try {
      const index = await source.index(holder, AbortSignal.any([signal, AbortSignal.timeout(INDEX_MS)]))
      const { version } = index
      if (version.attempt > last || version.seq > MAX_SEQ)
        throw new Error('it claims a later version than there can be')
      return [{ holder, index }]
    } catch (error) {
      emit('storage:holder-away', { peer: holder, reason: (error as Error).message })
      return []
    }
  })
  const found = (await Promise.all(asked)).flat()
  return found.sort((a, b) => compareVersions(b.index.version, a.index.version))
}

/** Fetches the objects that are not on this disk. The caller releases them once entries name them. */
async function fetchObjects(options: RestoreOptions, entries: readonly StorageEntry[]): Promise<ReceivedObject[]> {
  const wanted = new Map(entries.map((entry) => [entry.sha256, entry]))
  const held: ReceivedObject[] = []
  for (const [sha256, entry] of wanted) {
    if (sha256 === '' || options.store.has(sha256)) continue
    const received = await fetchObject(options, entry)
    if (received !== undefined) held.push(received)
  }
  return held
}

/** Undefined if no holder can send it now. */
async function fetchObject(options: RestoreOptions, entry: StorageEntry): Promise<ReceivedObject | undefined> {
  for (let tries = 1; options.holders.length > 0; tries++) {
    const found = await receive(options, entry).catch(() => undefined)
    if (found !== undefined || tries === TRIES) return found?.received
    await delay(PAUSE_MS * tries, undefined, { signal: options.signal })
  }
  return undefined
}

/** Asks one holder after the other. Rejects with the reason of each. */
async function receive(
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
