/** The digests of a project's last upload, so that the next one does not read unchanged files. */
import { readFileSync, type Stats } from 'node:fs'
import { mkdir, rm } from 'node:fs/promises'
import { dirname } from 'node:path'
import { replaceFile } from '../../core/disk/replace-file.ts'
import { bytesOf } from '../../files/archive/byte-names.ts'
import { stampOf } from '../../files/archive/pack-cache.ts'
import { createSettledCheck } from '../../files/settled.ts'

export class KnownDigests {
  readonly #file: string
  /** Both are keyed by stamp. */
  readonly #earlier: ReadonlyMap<string, string>
  readonly #current = new Map<string, string>()
  readonly #isSettled: ReturnType<typeof createSettledCheck>
  #hasNew = false

  /** @param nowAt a time before the first file is read */
  constructor(file: string, nowAt = Date.now()) {
    this.#file = file
    this.#earlier = load(file)
    this.#isSettled = createSettledCheck(nowAt)
  }

  get(info: Stats): string | undefined {
    const stamp = stampOf(info)
    const sha256 = this.#earlier.get(stamp)
    if (sha256 !== undefined) this.#current.set(stamp, sha256)
    return sha256
  }

  /** Ignores a file that could still change without getting a new stamp. */
  add(path: string, info: Stats, sha256: string): void {
    if (!this.#isSettled(bytesOf(path), info)) return
    this.#current.set(stampOf(info), sha256)
    this.#hasNew = true
  }

  /** For when a file has turned out to differ from its digest, which must not happen again on the next try. */
  async clear(): Promise<void> {
    await rm(this.#file, { force: true })
  }

  async save(): Promise<void> {
    if (!this.#hasNew) return
    try {
      await mkdir(dirname(this.#file), { recursive: true })
      await replaceFile(this.#file, JSON.stringify([...this.#current]))
    } catch {
      // The next upload hashes the files again.
    }
  }
}

/** A missing or damaged file costs only the time to hash again. */
function load(file: string): Map<string, string> {
  try {
    return new Map(JSON.parse(readFileSync(file, 'utf8')) as Array<[string, string]>)
  } catch {
    return new Map()
  }
}
