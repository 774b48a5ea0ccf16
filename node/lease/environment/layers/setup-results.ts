/**
 * Caches the results of setup scripts and source builds. Each result is one file that belongs to one requester, and the
 * node never unpacks it. They are stored in the environment cache, and share its size limit and eviction order.
 */
import { randomUUID } from 'node:crypto'
import { type FileHandle, mkdir, open, readdir, rm, stat, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import type { PeerId } from '../../../../protocol/messages/messages.ts'
import { usableBytes } from '../../../core/disk/disk-space.ts'
import { withFileLock } from '../../../core/disk/file-lock.ts'
import { isPresent, unlessMissing } from '../../../core/disk/missing.ts'
import { moveIntoPlace, syncToDisk } from '../../../core/disk/sync.ts'
import { digestOfText } from '../layer-names.ts'
import { LayerIndex } from './layer-index.ts'
import { layersToEvict, usedBytes } from './layer-policy.ts'
import { WheelStore } from './wheel-store.ts'

/** Results expire after a day, like resolved package lists, so that an unpinned `pip install` picks up new versions. */
const CACHE_TTL_MS = 24 * 3_600_000
const LOCK_WAIT_MS = 60_000
const INFIX = '-setup-'
/** Only names that match are touched, since the owner may keep other files in the directory. */
const KEY_PATTERN = new RegExp(`^[0-9a-f]{64}${INFIX}[0-9a-f]{64}$`)
const SNAPSHOT_FILE = 'snapshot'

/**
 * The provider and requester that a result belongs to. Several nodes can share the directory, and each is responsible
 * for deleting its own results.
 */
interface Parties {
  self: PeerId
  requester: PeerId
}

function suffixOf({ self, requester }: Parties): string {
  return INFIX + digestOfText(`${self} ${requester}`)
}

export function setupKey(parties: Parties, dependencies: unknown): string {
  return digestOfText(JSON.stringify(dependencies)) + suffixOf(parties)
}

export function isSetupKey(key: string): boolean {
  return KEY_PATTERN.test(key)
}

/** Deletes all results of a requester, since any of them may derive from the job that is deleted. */
export async function eraseSetupResults(dir: string, parties: Parties): Promise<void> {
  if (!isPresent(dir)) return
  // Opening the index removes the leftovers of dead processes.
  await new LayerIndex(dir, '').open()
  await exclusively(dir, async () => {
    for (const name of await readdir(dir))
      if (name.includes(suffixOf(parties))) await rm(join(dir, name), { recursive: true, force: true })
    await syncToDisk(dir)
  })
}

/** Deletes the results that are too old to be used, since they can hold a job's secrets. */
export async function expireSetupResults(dir: string, signal?: AbortSignal): Promise<void> {
  const index = new LayerIndex(dir, '')
  if ((await unusableKeys(index, signal)).length === 0) return
  const removeAll = async (): Promise<void> => {
    for (const key of await unusableKeys(index, signal)) {
      signal?.throwIfAborted()
      await index.remove(key)
    }
  }
  await exclusively(dir, removeAll, signal)
}

async function unusableKeys(index: LayerIndex, signal?: AbortSignal): Promise<string[]> {
  const keys: string[] = []
  for (const name of (await readdir(index.dir).catch(unlessMissing)) ?? []) {
    signal?.throwIfAborted()
    if (isSetupKey(name) && !(await isUsable(index, name))) keys.push(name)
  }
  return keys
}

async function isUsable(index: LayerIndex, key: string): Promise<boolean> {
  const file = await stat(join(index.path(key), SNAPSHOT_FILE)).catch(unlessMissing)
  const stamp = await index.stamp(key)
  return file !== undefined && file.size === stamp?.sizeBytes && Math.abs(Date.now() - file.mtimeMs) < CACHE_TTL_MS
}

async function exclusively<T>(dir: string, work: () => Promise<T>, signal?: AbortSignal): Promise<T> {
  const timeout = AbortSignal.timeout(LOCK_WAIT_MS)
  return await withFileLock(join(dir, '.lock'), work, () => {}, signal ? AbortSignal.any([signal, timeout]) : timeout)
}

export class SetupResults {
  readonly #index: LayerIndex
  readonly #maxBytes: number

  constructor({ dir, maxBytes }: { dir: string; maxBytes: number }) {
    this.#index = new LayerIndex(dir, '')
    this.#maxBytes = maxBytes
  }

  /** The open file stays readable if it is evicted. */
  async open(key: string): Promise<FileHandle | undefined> {
    if (!(await isUsable(this.#index, key))) return undefined
    await this.#index.touch(key)
    return await open(join(this.#index.path(key), SNAPSHOT_FILE)).catch(unlessMissing)
  }

  /** Resolves with false if there is not enough space. */
  async add(key: string, sizeBytes: number, content: AsyncIterable<Buffer>): Promise<boolean> {
    const { dir } = this.#index
    if (sizeBytes > (await usableBytes(dir))) return false
    if (!(await exclusively(dir, async () => await this.#evictFor(sizeBytes)))) return false
    const stagingDir = join(dir, `.building-${process.pid}-${randomUUID()}`)
    try {
      await mkdir(stagingDir, { mode: 0o700 })
      await writeFile(join(stagingDir, SNAPSHOT_FILE), content, { mode: 0o600, flush: true })
      return await exclusively(dir, async () => {
        await this.#index.remove(key)
        if (!(await this.#evictFor(sizeBytes))) return false
        await moveIntoPlace(stagingDir, this.#index.path(key))
        await this.#index.writeStamp({ key, lock: '', sizeBytes, buildMs: 0 })
        return true
      })
    } finally {
      await rm(stagingDir, { recursive: true, force: true })
    }
  }

  async remove(key: string): Promise<void> {
    await exclusively(this.#index.dir, async () => await this.#index.remove(key))
  }

  async #evictFor(sizeBytes: number): Promise<boolean> {
    const index = this.#index
    for (const key of await unusableKeys(index)) await index.remove(key)
    const stamps = await index.stamps()
    const evicted = layersToEvict(stamps, this.#maxBytes - sizeBytes, await index.inUse())
    const kept = stamps.filter((stamp) => !evicted.includes(stamp))
    const leftBytes = this.#maxBytes - sizeBytes - usedBytes(kept)
    if (leftBytes < 0) return false
    for (const { key } of evicted) await index.remove(key)
    await index.sweep()
    await new WheelStore(index.dir).prune(leftBytes)
    return true
  }
}
