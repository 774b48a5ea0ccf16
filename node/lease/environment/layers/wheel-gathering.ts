/**
 * Fetches wheels from the package index and from other members of the job at the same time. After a few seconds the one
 * that would take longer stops. Members are asked again and again while the index sends, because they may be quicker.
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
/** How long members and index are compared. */
const COMPARE_MS = 5_000
/** Pause before members that have nothing are asked again. */
const ASK_AGAIN_MS = 5_000
const MEASURE_MS = 1_000
/** The longest time that a timer can have. */
const MAX_TIMER_MS = 2 ** 31 - 1
/** Progress is reported in steps of so many percent. */
const STEP_PERCENT = 5

/** A download that is under way. `done` never rejects. */
interface Download {
  folder: string
  done: Promise<void>
  isOver: boolean
  stop: () => Promise<void>
}

/** The other members of a job, as far as they have wheels. */
export interface WheelMembers {
  /** The wheels that at least one of them has. */
  offered: (wheels: readonly Digest[], signal: AbortSignal) => Promise<ReadonlySet<Digest>>
  /** Fetches one of these into a file, and checks it. */
  fetch: (wheel: Blob, file: string, signal: AbortSignal) => Promise<void>
}

/** What `gatherWheels` needs to know. */
export interface WheelWant {
  lock: readonly LockEntry[]
  /** A folder for the work, which no build may write to. */
  folder: string
  store: WheelStore
  /** The limit for the environment. */
  maxBytes: number
  /** Undefined if this host is the only member. */
  members?: WheelMembers | undefined
  signal: AbortSignal
  onProgress: (line: string) => void
}

/** One run for wheels that are not in the store. */
export class Gathering {
  readonly #host: PipHost
  readonly #want: WheelWant
  readonly #missing: readonly IndexedWheel[]
  readonly #downloads: Download[] = []

  constructor(host: PipHost, want: WheelWant, missing: readonly IndexedWheel[]) {
    this.#host = host
    this.#want = want
    this.#missing = missing
  }

  /** Resolves when all wheels are in the store, or those that can be had. */
  async run(): Promise<void> {
    const { store, members, signal } = this.#want
    const over = new AbortController()
    const reporting = this.#report(AbortSignal.any([signal, over.signal]))
    const index = await this.#fromIndex(this.#missing)
    const asking = members === undefined ? undefined : this.#askMembers(members, index, over.signal).catch(() => false)
    await index.done
    if ((await missingOf(store, this.#missing)).length === 0) over.abort()
    const isLeftToMembers = await asking
    const left = await missingOf(store, this.#missing)
    if (isLeftToMembers === true && left.length > 0 && !signal.aborted) await (await this.#fromIndex(left)).done
    over.abort()
    await reporting
    // uv may need the room.
    await Promise.all(this.#downloads.map(async ({ folder }) => await rm(folder, { recursive: true, force: true })))
  }

  /** Returns whether the index was told to leave wheels to the members. */
  async #askMembers(members: WheelMembers, index: Download, over: AbortSignal): Promise<boolean> {
    const signal = AbortSignal.any([this.#want.signal, over])
    for (;;) {
      const offered = await members.offered(
        this.#missing.map(({ sha256 }) => sha256),
        signal
      )
      const near = this.#missing.filter(({ sha256 }) => offered.has(sha256))
      if (near.length > 0) return await this.#compare(members, near, index, signal)
      if (index.isOver) return false
      await Promise.race([index.done, delay(ASK_AGAIN_MS, undefined, { signal })])
    }
  }

  /** Starts to fetch from members, and goes on with that if they need less time than the index. */
  async #compare(members: WheelMembers, near: IndexedWheel[], index: Download, over: AbortSignal): Promise<boolean> {
    const { store } = this.#want
    const before = await bytesIn(index.folder)
    const download = await this.#fromMembers(members, near, over)
    await Promise.race([download.done, index.done, delay(COMPARE_MS, undefined, { ref: false })])
    const left = await missingOf(store, near)
    let limitMs: number | undefined = MAX_TIMER_MS
    if (left.length > 0 && !index.isOver) {
      if (download.isOver) return false
      const [byIndex, all, byMembers] = await Promise.all([
        this.#bytesOf(near, index),
        bytesIn(index.folder),
        bytesIn(download.folder)
      ])
      const fetched = sizeOf(near) - sizeOf(left) + byMembers
      limitMs = timeForMembers(sizeOf(near), fetched, byIndex, all - before)
      if (limitMs === undefined) {
        await download.stop()
        return false
      }
    }
    await this.#skip(near, index)
    using _ = setTimeout(() => void download.stop(), limitMs).unref()
    await download.done
    return true
  }

  async #fromIndex(wheels: readonly IndexedWheel[]): Promise<Download> {
    return await this.#start('index', this.#want.signal, async (folder, signal) => {
      const files = { 'wheels.json': JSON.stringify(wheels.map(({ url, sizeBytes }) => [url, sizeBytes])) }
      await runPip(this.#host, { folder, signal, files, script: `exec "$0" -I -c '${DOWNLOAD_WHEELS}'` }).catch(
        () => {}
      )
      // Only now can nobody write to the files any more.
      for (const [at, wheel] of wheels.entries()) await this.#keep(join(folder, `${at}.whl`), wheel)
    })
  }

  async #fromMembers(members: WheelMembers, near: readonly IndexedWheel[], over: AbortSignal): Promise<Download> {
    return await this.#start('members', over, async (folder, signal) => {
      for (const wheel of near) {
        const file = join(folder, wheel.sha256)
        await members.fetch(wheel, file, signal)
        await this.#keep(file, wheel)
      }
    })
  }

  async #keep(file: string, wheel: IndexedWheel): Promise<void> {
    await this.#want.store.adopt(file, wheel, wheel.fileName)
  }

  async #start(
    name: string,
    signal: AbortSignal,
    work: (folder: string, signal: AbortSignal) => Promise<void>
  ): Promise<Download> {
    const folder = await makeFolder(this.#want.folder, `${name}-${this.#downloads.length}`)
    const end = new AbortController()
    const done = work(folder, AbortSignal.any([signal, end.signal]))
      .catch(() => {})
      .finally(() => (download.isOver = true))
    const stop = async (): Promise<void> => {
      end.abort()
      await done
    }
    const download: Download = { folder, done, isOver: false, stop }
    this.#downloads.push(download)
    return download
  }

  /** Tells the first download from the index to leave out these wheels. */
  async #skip(wheels: readonly IndexedWheel[], { folder }: Download): Promise<void> {
    for (const wheel of wheels) {
      // The folder belongs to the download. With `wx`, a link in the place of the file is not followed.
      const file = join(folder, `${this.#missing.indexOf(wheel)}.skip`)
      await writeFile(file, '', { flag: 'wx' }).catch(() => {})
    }
  }

  /** How much of these wheels has come from the index. */
  async #bytesOf(wheels: readonly IndexedWheel[], { folder }: Download): Promise<number> {
    const files = wheels.map((wheel) => join(folder, `${this.#missing.indexOf(wheel)}.whl`))
    return sum(await Promise.all(files.map(diskBytesOf)))
  }

  /** Says how much has come, until the signal aborts. */
  async #report(signal: AbortSignal): Promise<void> {
    const missing = this.#missing
    const { store, onProgress } = this.#want
    const totalBytes = sizeOf(missing)
    const names = missing.length > 3 ? `${missing.length} large packages` : missing.map(({ name }) => name).join(', ')
    for (let last = -1; !signal.aborted; ) {
      const unfinished = await missingOf(store, missing)
      const arriving = await Promise.all(this.#downloads.map(async ({ folder }) => await bytesIn(folder)))
      const bytes = totalBytes - sizeOf(unfinished) + Math.max(0, ...arriving)
      const percent = Math.min(100, Math.floor((bytes / totalBytes) * (100 / STEP_PERCENT)) * STEP_PERCENT)
      if (percent > last) onProgress(`fetching ${names} (${Math.ceil(totalBytes / MIB)} MiB): ${percent} %`)
      last = Math.max(last, percent)
      await delay(MEASURE_MS, undefined, { signal, ref: false }).catch(() => {})
    }
  }
}

/**
 * How long the members may take for the rest, in ms. Undefined if the index is quicker. Both had `COMPARE_MS`, so what
 * came in it stands for the rate. A member may send slowly once the index has stopped, and other jobs wait for this
 * build. So members get twice the time that the index would need.
 * @param sizeBytes of the wheels that members have
 * @param byMembers how much of them came from members
 * @param byIndex how much of them came from the index, at any time
 * @param indexSent what the index sent of all wheels while the two were compared
 */
export function timeForMembers(
  sizeBytes: number,
  byMembers: number,
  byIndex: number,
  indexSent: number
): number | undefined {
  const indexTakes = (sizeBytes - byIndex) / indexSent
  const membersTake = (sizeBytes - byMembers) / byMembers
  return membersTake < indexTakes ? Math.min(2 * indexTakes * COMPARE_MS, MAX_TIMER_MS) : undefined
}

/** The wheels that are not in the store. */
export async function missingOf(store: WheelStore, wheels: readonly IndexedWheel[]): Promise<IndexedWheel[]> {
  const found = await Promise.all(
    wheels.map(async (wheel) => (await store.find(wheel.sha256, wheel.sizeBytes)) !== undefined)
  )
  return wheels.filter((_, at) => found[at] !== true)
}

/** Makes a folder that only this process can read, until a build gets it. */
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

/** What a file takes on the disk. One that is written in chunks can have holes. 0 if there is none. */
async function diskBytesOf(file: string): Promise<number> {
  const found = await stat(file).catch(() => undefined)
  return found?.isFile() === true ? found.blocks * 512 : 0
}

function sum(values: readonly number[]): number {
  return values.reduce((total, value) => total + value, 0)
}
