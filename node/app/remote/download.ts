/**
 * Syncs a result directory from the remote host to a local directory. Replaced local files are backed up, never
 * deleted.
 */
import { randomUUID } from 'node:crypto'
import { createWriteStream, existsSync } from 'node:fs'
import { lstat, mkdir, rename, rm, rmdir, stat, symlink, utimes, writeFile } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { RESULT_MARK } from '../../files/archive/git-ignored.ts'
import type { Readable } from 'node:stream'
import { pipeline } from 'node:stream/promises'
import { bytesOf } from '../../files/archive/byte-names.ts'
import { pathProblem, targetProblem } from '../../files/archive/names.ts'
import { realPathOf } from '../../files/data/disk-files.ts'
import { isWithin } from '../../machine/privileged/host/within.ts'
import { backupPrefixOf } from '../../workloads/maps/results/result-folder.ts'
import { bytes, count } from '../format/units.ts'
import { entryAt } from './entries.ts'
import { type Entry, transferAll } from './wire.ts'
import { digestOfFile } from '../../core/disk/file-bytes.ts'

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
  read: (path: string) => Promise<Readable>
}

export class Download {
  readonly #options: DownloadOptions
  #backupDir: Promise<string> | undefined
  #receivedBytes = 0

  constructor(options: DownloadOptions) {
    this.#options = options
  }

  /** @param previous the entries of the last download into this directory, from any host */
  async run(entries: readonly Entry[], previous: readonly Entry[]): Promise<void> {
    const { top: root } = this.#options
    const current = byPath(entries)
    for (const old of previous.toReversed()) {
      if (current.get(old.path)?.type === old.type) continue
      if (old.type === 'folder') await rmdir(bytesOf(await safeLocalPath(root, old))).catch(() => {})
      else await this.#backUp(old)
    }
    const previousByPath = byPath(previous)
    const toDownload: Entry[] = []
    for (const entry of entries) {
      const path = await safeLocalPath(root, entry)
      const localEntry = await entryAt(path).catch(() => undefined)
      // The user's edit stays in place until the result itself changes.
      const isPresent =
        localEntry !== undefined && (isSameFile(entry, localEntry) || isSameFile(entry, previousByPath.get(entry.path)))
      if (entry.type === 'folder') await mkdir(bytesOf(path), { recursive: true })
      else if (!isPresent) toDownload.push(entry)
    }
    if (toDownload.length > 0) await this.#fetchAll(toDownload)
  }

  async #fetchAll(entries: readonly Entry[]): Promise<void> {
    const { note } = this.#options
    const files = entries.filter((entry) => entry.type === 'file')
    const size = bytes(files.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0))
    note(`downloading ${count(entries.length, 'file')}, ${size}`)
    const progress = setInterval(() => note(`downloaded ${bytes(this.#receivedBytes)} of ${size}`), PROGRESS_MS)
    await transferAll(files, async (file) => await this.#fetch(file)).finally(() => clearInterval(progress))
    for (const entry of entries) if (entry.type === 'link') await this.#fetch(entry)
  }

  async #fetch(entry: Entry): Promise<void> {
    const destination = await safeLocalPath(this.#options.top, entry)
    const partial = bytesOf(join(dirname(destination), `.partial-${randomUUID()}`))
    try {
      if (entry.type === 'link') await symlink(bytesOf(entry.target), partial)
      if (entry.type === 'file') {
        const content = await this.#options.read(entry.path)
        content.on('data', (chunk: Buffer) => (this.#receivedBytes += chunk.length))
        await pipeline(content, createWriteStream(partial, { mode: entry.mode & 0o777 }))
        if ((await stat(partial)).size !== entry.sizeBytes) throw new Error(`${entry.path} arrived incomplete`)
        await utimes(partial, new Date(), new Date(entry.mtimeMs))
      }
      // A map rewrites its summary files in each run.
      if (!(await hasSameContent(partial, bytesOf(destination)))) await this.#backUp(entry)
      await rename(partial, bytesOf(destination))
    } finally {
      await rm(partial, { force: true })
    }
  }

  async #backUp(entry: Entry): Promise<void> {
    const { top: root, earlier } = this.#options
    const localEntry = await entryAt(await safeLocalPath(root, entry)).catch(() => undefined)
    if (localEntry === undefined) return
    // If the host moved this same file to a backup directory, mirror that move. This saves a download and a second
    // copy.
    const hostBackup = earlier.find(
      ({ folder, entries }) =>
        isSameFile(localEntry, entries.get(entry.path)) && !existsSync(bytesOf(join(folder, entry.path)))
    )
    const destination = join(hostBackup?.folder ?? (await (this.#backupDir ??= this.#createBackupDir())), entry.path)
    await mkdir(bytesOf(dirname(destination)), { recursive: true })
    await rename(bytesOf(localEntry.path), bytesOf(destination))
  }

  /** Uses a timestamp as the suffix, because the host numbers its own backup directories from 1. */
  async #createBackupDir(): Promise<string> {
    const { top: root, warn } = this.#options
    const prefix = backupPrefixOf(root)
    let number = Date.now()
    while (existsSync(`${prefix}-${number}`)) number++
    const folder = `${prefix}-${number}`
    await mkdir(folder)
    await writeFile(join(folder, '.gitignore'), RESULT_MARK)
    warn(`earlier or edited results in ${root} were moved to ${folder}`)
    return folder
  }
}

export function byPath(entries: readonly Entry[]): Map<string, Entry> {
  return new Map(entries.map((entry) => [entry.path, entry]))
}

async function safeLocalPath(root: string, entry: Entry): Promise<string> {
  const path = join(root, entry.path)
  const problem =
    pathProblem(entry.path) ?? (entry.type === 'link' ? targetProblem(entry.path, entry.target) : undefined)
  if (problem === undefined && isWithin(await realPathOf(dirname(path)), root)) return path
  throw new Error(`${entry.path} cannot be written: ${problem ?? `a link leads out of ${root}`}`)
}

async function hasSameContent(path: string | Buffer, other: string | Buffer): Promise<boolean> {
  const info = await lstat(path)
  const otherInfo = await lstat(other).catch(() => undefined)
  if (!info.isFile() || otherInfo?.isFile() !== true || info.size !== otherInfo.size) return false
  return (await digestOfFile(path)) === (await digestOfFile(other))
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
