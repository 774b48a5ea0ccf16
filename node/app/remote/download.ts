/**
 * Syncs a result directory from the remote host to a local directory. Replaced local files are backed up, never
 * deleted.
 */
import { existsSync } from 'node:fs'
import { rmdir } from 'node:fs/promises'
import { join, relative } from 'node:path'
import type { Readable } from 'node:stream'
import { bytesOf } from '../../files/archive/byte-names.ts'
import { pathProblem, targetProblem } from '../../files/archive/names.ts'
import { Backups } from '../../files/tree/backups.ts'
import { hasLinkAbove, statOf, versionOf } from '../../files/tree/disk.ts'
import { removeAbandoned, stagingPathIn, type Write, type WriteOptions, writeTree } from '../../files/tree/writer.ts'
import { backupPrefixOf } from '../../workloads/maps/results/result-folder.ts'
import { bytes, count } from '../format/units.ts'
import { entryOf } from './entries.ts'
import { type FileToSend, inBatches, JoinedFiles } from './joined-files.ts'
import type { Entry, FileEntry } from './wire.ts'

const PROGRESS_MS = 5000

export interface Messages {
  note: (text: string) => void
  warn: (text: string) => void
}

/** Earlier results that the host has moved to a backup directory, and the matching local directory. */
export interface EarlierResults {
  folder: string
  entries: ReadonlyMap<string, Entry>
}

interface DownloadOptions extends Messages {
  /** The local destination directory, with symlinks resolved. */
  top: string
  earlier: readonly EarlierResults[]
  /** Requests files, which come joined. */
  read: (files: FileToSend[]) => Promise<Readable>
}

export class Download {
  readonly #options: DownloadOptions
  readonly #backups: Backups
  #receivedBytes = 0

  constructor(options: DownloadOptions) {
    this.#options = options
    // The number is a time, because the host numbers its own backup directories from 1.
    this.#backups = new Backups(options.top, backupPrefixOf(options.top), Date.now())
  }

  /**
   * The files survive a power cut once this resolves, so the host may then delete its copy.
   * @param previous the entries of the last download into this directory, from any host
   */
  async run(entries: readonly Entry[], previous: readonly Entry[]): Promise<void> {
    const { top: root, warn } = this.#options
    try {
      removeAbandoned(root)
      const current = byPath(entries)
      for (const old of previous.toReversed()) {
        if (current.get(old.path)?.type === old.type) continue
        const path = safeLocalPath(root, old)
        if (old.type === 'folder') await rmdir(bytesOf(path)).catch(() => {})
        else await this.#backUp(path)
      }
      const previousByPath = byPath(previous)
      const toDownload: Entry[] = []
      for (const entry of entries) {
        const path = safeLocalPath(root, entry)
        if (entry.type === 'folder') continue
        const localEntry = entryAt(path)
        // The user's edit stays in place until the result itself changes.
        const isPresent =
          localEntry !== undefined &&
          (isSameFile(entry, localEntry) || isSameFile(entry, previousByPath.get(entry.path)))
        if (!isPresent) toDownload.push(entry)
      }
      await this.#fetchAll(
        toDownload,
        entries.filter(({ type }) => type === 'folder')
      )
    } finally {
      this.#backups.warnings.forEach((warning) => warn(warning))
    }
  }

  async #fetchAll(entries: readonly Entry[], folders: readonly Entry[]): Promise<void> {
    const { top: root, note } = this.#options
    const size = bytes(entries.reduce((sum, entry) => sum + (entry.type === 'file' ? entry.sizeBytes : 0), 0))
    if (entries.length > 0) note(`downloading ${count(entries.length, 'file')}, ${size}`)
    const makeWay = async ({ path }: Write, staged: string): Promise<void> => {
      // A map rewrites its summary files in each run.
      const isSame =
        statOf(path)?.size === statOf(staged)?.size && (await versionOf(path)) === (await versionOf(staged))
      if (!isSame) await this.#backUp(path)
    }
    const options = { makeWay, stagingPath: () => stagingPathIn(root) }
    const progress = setInterval(() => note(`downloaded ${bytes(this.#receivedBytes)} of ${size}`), PROGRESS_MS)
    const errors: unknown[] = []
    try {
      for (const batch of entries.length === 0 ? [[]] : inBatches(entries))
        for (const error of await this.#fetchBatch([...folders, ...batch], options)) errors.push(error)
    } finally {
      clearInterval(progress)
    }
    if (errors.length > 0) throw errors[0]
  }

  /** Resolves with the errors of the entries that were not written. */
  async #fetchBatch(entries: readonly Entry[], options: WriteOptions<Write>): Promise<Iterable<unknown>> {
    const files = entries.filter((entry) => entry.type === 'file')
    // One more byte shows that a file has grown.
    const content = await this.#options.read(files.map(({ path, sizeBytes }) => ({ path, maxBytes: sizeBytes + 1 })))
    try {
      const joined = new JoinedFiles(content)
      await joined.header()
      let fileCount = 0
      const writes = entries.map((entry): Write => {
        // `run` has checked the name, and the writer looks for links above it again.
        const path = join(this.#options.top, entry.path)
        if (entry.type !== 'file') return { ...entry, path }
        const index = fileCount++
        return { ...entry, path, create: async (staged) => await this.#receive(entry, joined, index, staged) }
      })
      return (await writeTree(writes, options)).values()
    } finally {
      content.destroy()
    }
  }

  async #receive(entry: FileEntry, joined: JoinedFiles, index: number, staged: string): Promise<void> {
    let sizeBytes = 0
    await joined.save(index, staged, entry.mode, ({ length }) => {
      sizeBytes += length
      this.#receivedBytes += length
    })
    if (sizeBytes !== entry.sizeBytes) throw new Error(`${entry.path} arrived incomplete`)
  }

  async #backUp(path: string): Promise<void> {
    const localEntry = entryAt(path)
    if (localEntry === undefined) return
    const name = relative(this.#options.top, path)
    // If the host moved this same file to a backup directory, mirror that move. This saves a download and a second
    // copy.
    const hostBackup = this.#options.earlier.find(
      ({ folder, entries }) => isSameFile(localEntry, entries.get(name)) && !existsSync(bytesOf(join(folder, name)))
    )
    await this.#backups.take(name, hostBackup?.folder)
  }
}

export function byPath(entries: readonly Entry[]): Map<string, Entry> {
  return new Map(entries.map((entry) => [entry.path, entry]))
}

function entryAt(path: string): Entry | undefined {
  const info = statOf(path)
  return info && entryOf(path, info)
}

function safeLocalPath(root: string, entry: Entry): string {
  const path = join(root, entry.path)
  const problem =
    pathProblem(entry.path) ?? (entry.type === 'link' ? targetProblem(entry.path, entry.target) : undefined)
  if (problem === undefined && !hasLinkAbove(path)) return path
  throw new Error(`${entry.path} cannot be written: ${problem ?? `a link leads out of ${root}`}`)
}

function isSameFile(entry: Entry, other: Entry | undefined): boolean {
  if (entry.type === 'link' && other?.type === 'link') return entry.target === other.target
  return (
    entry.type === 'file' &&
    other?.type === 'file' &&
    entry.sizeBytes === other.sizeBytes &&
    entry.mtimeMs === other.mtimeMs
  )
}
