/**
 * Downloads wheels from the package index and from the job's other members in parallel. After a few seconds, the slower
 * source is stopped. Members are polled while the index download runs, because they may get the wheels meanwhile and be
 * faster.
 */
import { mkdir, readdir, rm, stat, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import type { Blob, Digest } from '../../../../protocol/messages/messages.ts'
import { type PipHost, runPip } from '../packages/pip.ts'
import type { IndexedWheel } from '../packages/pylock.ts'
import type { LockEntry } from '../packages/requirements.ts'
import { DOWNLOAD_WHEELS } from './wheel-scripts.ts'
import type { WheelStore } from './wheel-store.ts'

const MIB = 2 ** 20
/** How long both sources run before their speeds are compared. */
const COMPARE_MS = 5_000
/** The polling interval while no member has any of the wheels. */
const POLL_MEMBERS_MS = 5_000
const PROGRESS_INTERVAL_MS = 1_000
/** The maximum delay of `setTimeout`. */
const MAX_TIMER_MS = 2 ** 31 - 1
/** Progress is reported in steps of this many percent. */
const STEP_PERCENT = 5

/** A download in progress. `done` never rejects. */
interface Download {
  folder: string
  done: Promise<void>
  isOver: boolean
  stop: () => Promise<void>
}

/** The job's other members, as a source of wheels. */
export interface WheelMembers {
  /** Returns those of `wheels` that at least one member has. */
  offered: (wheels: readonly Digest[], signal: AbortSignal) => Promise<ReadonlySet<Digest>>
  /** Downloads one of those wheels to a file, and verifies it. */
  fetch: (wheel: Blob, file: string, signal: AbortSignal) => Promise<void>
}

/** The input of `gatherWheels`. */
export interface WheelRequest {
  lock: readonly LockEntry[]
  /** A scratch folder that no build may write to. */
  folder: string
  store: WheelStore
  /** The size limit of the environment. */
  maxBytes: number
  /** Undefined if this host is the only member. */
  members?: WheelMembers | undefined
  signal: AbortSignal
  onProgress: (line: string) => void
}

/** One attempt to download the wheels that are missing from the store. */
export class WheelDownloader {
  readonly #host: PipHost
  readonly #request: WheelRequest
  readonly #missing: readonly IndexedWheel[]
  readonly #downloads: Download[] = []

  constructor(host: PipHost, request: WheelRequest, missing: readonly IndexedWheel[]) {
    this.#host = host
    this.#request = request
    this.#missing = missing
  }

  /** Resolves when every wheel that is obtainable is in the store. */
  async run(): Promise<void> {
    const { store, members, signal } = this.#request
    const finished = new AbortController()
    const reporting = this.#reportProgress(AbortSignal.any([signal, finished.signal]))
    const indexDownload = await this.#fromIndex(this.#missing)
    const pollingMembers =
      members === undefined ? undefined : this.#pollMembers(members, indexDownload, finished.signal).catch(() => false)
    await indexDownload.done
    if ((await missingOf(store, this.#missing)).length === 0) finished.abort()
    const didIndexSkipWheels = await pollingMembers
    const remaining = await missingOf(store, this.#missing)
    if (didIndexSkipWheels === true && remaining.length > 0 && !signal.aborted)
      await (await this.#fromIndex(remaining)).done
    finished.abort()
    await reporting
    // Free the disk space, which uv may need.
    await Promise.all(this.#downloads.map(async ({ folder }) => await rm(folder, { recursive: true, force: true })))
  }

  /**
   * Polls the members until one has a wheel. Returns whether the index download was told to skip the members' wheels.
   */
  async #pollMembers(members: WheelMembers, indexDownload: Download, finished: AbortSignal): Promise<boolean> {
    const signal = AbortSignal.any([this.#request.signal, finished])
    for (;;) {
      const offered = await members.offered(
        this.#missing.map(({ sha256 }) => sha256),
        signal
      )
      const memberWheels = this.#missing.filter(({ sha256 }) => offered.has(sha256))
      if (memberWheels.length > 0) return await this.#compare(members, memberWheels, indexDownload, signal)
      if (indexDownload.isOver) return false
      await Promise.race([indexDownload.done, delay(POLL_MEMBERS_MS, undefined, { signal })])
    }
  }

  /** Starts downloading from members, and continues only if they would finish sooner than the index. */
  async #compare(
    members: WheelMembers,
    memberWheels: IndexedWheel[],
    indexDownload: Download,
    finished: AbortSignal
  ): Promise<boolean> {
    const { store } = this.#request
    const indexBytesBefore = await bytesIn(indexDownload.folder)
    const download = await this.#fromMembers(members, memberWheels, finished)
    await Promise.race([download.done, indexDownload.done, delay(COMPARE_MS, undefined, { ref: false })])
    const remaining = await missingOf(store, memberWheels)
    let limitMs: number | undefined = MAX_TIMER_MS
    if (remaining.length > 0 && !indexDownload.isOver) {
      if (download.isOver) return false
      const [indexBytes, indexBytesNow, memberBytes] = await Promise.all([
        this.#indexBytesOf(memberWheels, indexDownload),
        bytesIn(indexDownload.folder),
        bytesIn(download.folder)
      ])
      const fetched = sizeOf(memberWheels) - sizeOf(remaining) + memberBytes
      limitMs = timeForMembers(sizeOf(memberWheels), fetched, indexBytes, indexBytesNow - indexBytesBefore)
      if (limitMs === undefined) {
        await download.stop()
        return false
      }
    }
    await this.#skip(memberWheels, indexDownload)
    using _ = setTimeout(() => void download.stop(), limitMs).unref()
    await download.done
    return true
  }

  async #fromIndex(wheels: readonly IndexedWheel[]): Promise<Download> {
    return await this.#start('index', this.#request.signal, async (folder, signal) => {
      const files = { 'wheels.json': JSON.stringify(wheels.map(({ url, sizeBytes }) => [url, sizeBytes])) }
      await runPip(this.#host, { folder, signal, files, script: `exec "$0" -I -c '${DOWNLOAD_WHEELS}'` }).catch(
        () => {}
      )
      // Store the files only now that the download process can no longer write to them.
      for (const [at, wheel] of wheels.entries()) await this.#storeWheel(join(folder, `${at}.whl`), wheel)
    })
  }

  async #fromMembers(
    members: WheelMembers,
    memberWheels: readonly IndexedWheel[],
    finished: AbortSignal
  ): Promise<Download> {
    return await this.#start('members', finished, async (folder, signal) => {
      for (const wheel of memberWheels) {
        const file = join(folder, wheel.sha256)
        await members.fetch(wheel, file, signal)
        await this.#storeWheel(file, wheel)
      }
    })
  }

  async #storeWheel(file: string, wheel: IndexedWheel): Promise<void> {
    await this.#request.store.adopt(file, wheel, wheel.fileName)
  }

  async #start(
    name: string,
    signal: AbortSignal,
    work: (folder: string, signal: AbortSignal) => Promise<void>
  ): Promise<Download> {
    const folder = await makeFolder(this.#request.folder, `${name}-${this.#downloads.length}`)
    const cancel = new AbortController()
    const done = work(folder, AbortSignal.any([signal, cancel.signal]))
      .catch(() => {})
      .finally(() => (download.isOver = true))
    const stop = async (): Promise<void> => {
      cancel.abort()
      await done
    }
    const download: Download = { folder, done, isOver: false, stop }
    this.#downloads.push(download)
    return download
  }

  /** Tells the first index download to skip these wheels. */
  async #skip(wheels: readonly IndexedWheel[], { folder }: Download): Promise<void> {
    for (const wheel of wheels) {
      // The download process controls this folder. With `wx`, a symlink planted at this path is not followed.
      const file = join(folder, `${this.#missing.indexOf(wheel)}.skip`)
      await writeFile(file, '', { flag: 'wx' }).catch(() => {})
    }
  }

  /** How many bytes of these wheels have arrived from the index. */
  async #indexBytesOf(wheels: readonly IndexedWheel[], { folder }: Download): Promise<number> {
    const files = wheels.map((wheel) => join(folder, `${this.#missing.indexOf(wheel)}.whl`))
    return sum(await Promise.all(files.map(diskBytesOf)))
  }

  /** Reports progress until the signal aborts. */
  async #reportProgress(signal: AbortSignal): Promise<void> {
    const missing = this.#missing
    const { store, onProgress } = this.#request
    const totalBytes = sizeOf(missing)
    const names = missing.length > 3 ? `${missing.length} large packages` : missing.map(({ name }) => name).join(', ')
    for (let last = -1; !signal.aborted; ) {
      const unfinished = await missingOf(store, missing)
      const arriving = await Promise.all(this.#downloads.map(async ({ folder }) => await bytesIn(folder)))
      const bytes = totalBytes - sizeOf(unfinished) + Math.max(0, ...arriving)
      const percent = Math.min(100, Math.floor((bytes / totalBytes) * (100 / STEP_PERCENT)) * STEP_PERCENT)
      if (percent > last) onProgress(`fetching ${names} (${Math.ceil(totalBytes / MIB)} MiB): ${percent} %`)
      last = Math.max(last, percent)
      await delay(PROGRESS_INTERVAL_MS, undefined, { signal, ref: false }).catch(() => {})
    }
  }
}

/**
 * Returns the time limit in ms for members to send the rest, or undefined if the index is faster. Both sources ran for
 * `COMPARE_MS`, so the bytes received give their rates. A member could slow down once the index download has stopped,
 * and other jobs wait for this build. So the limit is twice the time that the index would need.
 * @param sizeBytes the total size of the wheels that members have
 * @param memberBytes the bytes of those wheels received from members
 * @param indexBytes the bytes of those wheels received from the index, at any time
 * @param indexBytesInWindow the bytes of all wheels received from the index during the comparison
 */
export function timeForMembers(
  sizeBytes: number,
  memberBytes: number,
  indexBytes: number,
  indexBytesInWindow: number
): number | undefined {
  const indexWindows = (sizeBytes - indexBytes) / indexBytesInWindow
  const memberWindows = (sizeBytes - memberBytes) / memberBytes
  return memberWindows < indexWindows ? Math.min(2 * indexWindows * COMPARE_MS, MAX_TIMER_MS) : undefined
}

/** The wheels that are not in the store. */
export async function missingOf(store: WheelStore, wheels: readonly IndexedWheel[]): Promise<IndexedWheel[]> {
  const found = await Promise.all(
    wheels.map(async (wheel) => (await store.find(wheel.sha256, wheel.sizeBytes)) !== undefined)
  )
  return wheels.filter((_, at) => found[at] !== true)
}

/** Creates a folder that only this process can read, until it is handed to a build. */
export async function makeFolder(parent: string, name: string): Promise<string> {
  const folder = join(parent, name)
  await mkdir(folder, { recursive: true, mode: 0o700 })
  return folder
}

export function sizeOf(wheels: readonly IndexedWheel[]): number {
  return sum(wheels.map(({ sizeBytes }) => sizeBytes))
}

async function bytesIn(folder: string): Promise<number> {
  const names = await readdir(folder).catch(() => [])
  return sum(await Promise.all(names.map(async (name) => await diskBytesOf(join(folder, name)))))
}

/** A file's disk usage, or 0 if it does not exist. A file that is written in chunks can be sparse. */
async function diskBytesOf(file: string): Promise<number> {
  const found = await stat(file).catch(() => undefined)
  return found?.isFile() === true ? found.blocks * 512 : 0
}

function sum(values: readonly number[]): number {
  return values.reduce((total, value) => total + value, 0)
}
