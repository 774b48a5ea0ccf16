/** An unpacked upload over which results are laid. Large files go into a second directory, which becomes a dataset. */
import { createHash } from 'node:crypto'
import fs, { createReadStream, createWriteStream } from 'node:fs'
import { dirname, join } from 'node:path'
import { pipeline } from 'node:stream/promises'
import { linkOrCopy } from '../../../../core/disk/hard-link.ts'
import type { SelectedEntry } from '../../../../files/archive/select.ts'
import { checkMoved } from '../../../../files/data/scan.ts'
import { namesIn, nativePath, statOf, targetOf } from '../../../../files/tree/disk.ts'
import { headerBytesOf } from '../../../../files/tree/header.ts'
import { setTime } from '../../../../files/tree/writer.ts'

/** A larger file is faster as part of a dataset. */
const MAX_PACKED_BYTES = 8 << 20
/** What the results may add to the archive, which leaves room for the project. */
const ARCHIVE_SHARE = { sizeBytes: 128 << 20, files: 20_000 }

interface Content {
  file: string
  sizeBytes: number
}

/** Its methods take paths relative to the upload, and follow none of its links. */
export class LayeredTree {
  readonly uploadDir: string
  readonly largeDir: string
  /** The snapshot's files that are in neither directory, because a dataset carries them. */
  readonly #included = new Map<string, Content>()
  readonly #changed = new Set<string>()
  readonly #large = new Set<string>()
  readonly #room = { ...ARCHIVE_SHARE }

  constructor(uploadDir: string, largeDir: string) {
    this.uploadDir = uploadDir
    this.largeDir = largeDir
  }

  include(path: string, file: string, sizeBytes: number): void {
    this.#included.set(path, { file, sizeBytes })
  }

  hasChanged(path: string): boolean {
    return this.#changed.has(path)
  }

  changedPaths(): string[] {
    return [...this.#changed].sort()
  }

  hasLargeFiles(): boolean {
    return this.#large.size > 0
  }

  remove(path: string): void {
    if (this.#included.has(path)) this.#changed.add(path)
    if (
      !this.#isReachable(path) ||
      (statOf(join(this.uploadDir, path)) ?? statOf(join(this.largeDir, path))) === undefined
    )
      return
    this.#changed.add(path)
    const isFolder = statOf(join(this.uploadDir, path))?.isDirectory() === true
    for (const each of isFolder ? [...this.#large, ...this.#included.keys()] : [])
      if (each.startsWith(`${path}/`)) this.remove(each)
    this.#large.delete(path)
    for (const dir of [this.uploadDir, this.largeDir])
      fs.rmSync(nativePath(join(dir, path)), { recursive: true, force: true })
  }

  /**
   * @param from an entry of a result
   * @param sentBytes set if its job only appended to a file of that size
   * @throws DataError if the file has moved into the project, and has been changed there
   */
  async add(path: string, from: string, sentBytes?: number): Promise<void> {
    const info = fs.lstatSync(nativePath(from))
    if (info.isDirectory()) return this.#makeFolder(path)
    const target = info.isSymbolicLink() ? targetOf(from) : undefined
    if (target?.startsWith('/') === false) {
      this.#makeWay(path)
      return fs.symlinkSync(nativePath(target), nativePath(join(this.uploadDir, path)))
    }
    if (target !== undefined) await checkMoved(from, fs.statSync(from, { bigint: true, throwIfNoEntry: false }))
    const file = target ?? from
    const merged = sentBytes === undefined ? undefined : await this.#withAppend(path, file, sentBytes)
    this.#makeWay(path)
    await this.#place(path, merged ?? file)
    if (merged !== undefined) fs.unlinkSync(nativePath(merged))
  }

  /** All that the first directory has, parents first. */
  uploadEntries(): SelectedEntry[] {
    const paths = namesIn(this.uploadDir)
    const entries: SelectedEntry[] = []
    for (const path of paths) {
      const info = fs.lstatSync(nativePath(join(this.uploadDir, path)))
      if (info.isDirectory()) for (const name of namesIn(join(this.uploadDir, path))) paths.push(`${path}/${name}`)
      const type = info.isDirectory() ? 'folder' : info.isFile() ? 'file' : 'link'
      entries.push({ path, type, sizeBytes: info.isFile() ? info.size : 0 })
    }
    return entries
  }

  /** Writes what the path has, and then the job's rows. Undefined unless that differs from the job's own file. */
  async #withAppend(path: string, file: string, sentBytes: number): Promise<string | undefined> {
    const present = this.#contentOf(path)
    if (
      present === undefined ||
      present.sizeBytes <= sentBytes ||
      !(await haveSameStart(present.file, file, headerBytesOf(file, sentBytes)))
    )
      return undefined
    const merged = `${this.largeDir}.merged`
    const { mode, mtimeMs } = fs.statSync(nativePath(file))
    async function* content({ file: first, sizeBytes }: Content): AsyncGenerator<Buffer> {
      yield* createReadStream(nativePath(first), { end: sizeBytes - 1 })
      yield* createReadStream(nativePath(file), { start: sentBytes })
    }
    await pipeline(content(present), createWriteStream(merged, { mode }))
    setTime(merged, mtimeMs)
    return merged
  }

  #contentOf(path: string): Content | undefined {
    const file = join(this.#large.has(path) ? this.largeDir : this.uploadDir, path)
    const info = this.#isReachable(path) ? statOf(file) : undefined
    if (info?.isFile() === true) return { file, sizeBytes: info.size }
    return this.#changed.has(path) ? undefined : this.#included.get(path)
  }

  async #place(path: string, file: string): Promise<void> {
    const { size, mtimeMs } = fs.statSync(nativePath(file))
    const isLarge = size > Math.min(MAX_PACKED_BYTES, this.#room.sizeBytes) || this.#room.files === 0
    if (isLarge) this.#large.add(path)
    else Object.assign(this.#room, { sizeBytes: this.#room.sizeBytes - size, files: this.#room.files - 1 })
    const to = join(isLarge ? this.largeDir : this.uploadDir, path)
    fs.mkdirSync(nativePath(dirname(to)), { recursive: true })
    await linkOrCopy(nativePath(file), nativePath(to))
    if (statOf(to)?.nlink === 1) setTime(to, mtimeMs)
  }

  #makeWay(path: string): void {
    this.#makeFolder(dirname(path))
    this.remove(path)
    this.#changed.add(path)
  }

  #makeFolder(path: string): void {
    if (path === '.') return
    this.#makeFolder(dirname(path))
    if (statOf(join(this.uploadDir, path))?.isDirectory() === true) return
    this.remove(path)
    fs.mkdirSync(nativePath(join(this.uploadDir, path)))
  }

  #isReachable(path: string): boolean {
    const parent = dirname(path)
    return parent === '.' || (this.#isReachable(parent) && statOf(join(this.uploadDir, parent))?.isDirectory() === true)
  }
}

async function haveSameStart(one: string, other: string, sizeBytes: number): Promise<boolean> {
  const digestOf = async (file: string): Promise<string> => {
    const digest = createHash('sha256')
    await pipeline(createReadStream(nativePath(file), { end: sizeBytes - 1 }), digest)
    return digest.digest('hex')
  }
  // An apply may have replaced or deleted a file that a dataset carries.
  return (await digestOf(one).catch(() => '')) === (await digestOf(other))
}
