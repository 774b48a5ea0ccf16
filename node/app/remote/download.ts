/** Makes a local directory match a result directory of the host. Local files are moved aside, and never deleted. */
import { randomUUID } from 'node:crypto'
import { createWriteStream, existsSync } from 'node:fs'
import { mkdir, rename, rm, rmdir, stat, symlink, utimes, writeFile } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { RESULT_MARK } from '../../files/archive/git-ignored.ts'
import type { Readable } from 'node:stream'
import { pipeline } from 'node:stream/promises'
import { bytesOf } from '../../files/archive/byte-names.ts'
import { pathProblem, targetProblem } from '../../files/archive/names.ts'
import { realPathOf } from '../../files/data/disk-files.ts'
import { isWithin } from '../../machine/privileged/host/within.ts'
import { earlierResultsOf } from '../../workloads/maps/results/result-folder.ts'
import { bytes, count } from '../format/units.ts'
import { entryAt } from './entries.ts'
import { type Entry, transferAll } from './wire.ts'

const PROGRESS_MS = 5000

export interface Messages {
  note: (text: string) => void
  warn: (text: string) => void
}

/** Results that the host has moved aside, and the local directory for them. */
export interface EarlierResults {
  folder: string
  entries: ReadonlyMap<string, Entry>
}

interface DownloadOptions extends Messages {
  /** The real path of the local directory. */
  top: string
  earlier: readonly EarlierResults[]
  read: (path: string) => Promise<Readable>
}

export class Download {
  readonly #options: DownloadOptions
  #aside: Promise<string> | undefined
  #receivedBytes = 0

  constructor(options: DownloadOptions) {
    this.#options = options
  }

  /** @param previous the entries of the last download into this directory, from any host */
  async run(entries: readonly Entry[], previous: readonly Entry[]): Promise<void> {
    const { top } = this.#options
    const current = byPath(entries)
    for (const old of previous.toReversed()) {
      if (current.get(old.path)?.type === old.type) continue
      if (old.type === 'folder') await rmdir(bytesOf(await placeOf(top, old))).catch(() => {})
      else await this.#moveAside(old)
    }
    const before = byPath(previous)
    const wanted: Entry[] = []
    for (const entry of entries) {
      const path = await placeOf(top, entry)
      const found = await entryAt(path).catch(() => undefined)
      // The user's edit stays in place until the result itself changes.
      const isPresent = found !== undefined && (isSame(entry, found) || isSame(entry, before.get(entry.path)))
      if (entry.type === 'folder') await mkdir(bytesOf(path), { recursive: true })
      else if (!isPresent) wanted.push(entry)
    }
    if (wanted.length > 0) await this.#fetchAll(wanted)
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
    const to = await placeOf(this.#options.top, entry)
    const partial = bytesOf(join(dirname(to), `.partial-${randomUUID()}`))
    try {
      if (entry.type === 'link') await symlink(bytesOf(entry.target), partial)
      if (entry.type === 'file') {
        const content = await this.#options.read(entry.path)
        content.on('data', (chunk: Buffer) => (this.#receivedBytes += chunk.length))
        await pipeline(content, createWriteStream(partial, { mode: entry.mode & 0o777 }))
        if ((await stat(partial)).size !== entry.sizeBytes) throw new Error(`${entry.path} arrived incomplete`)
        await utimes(partial, new Date(), new Date(entry.mtimeMs))
      }
      await this.#moveAside(entry)
      await rename(partial, bytesOf(to))
    } finally {
      await rm(partial, { force: true })
    }
  }

  async #moveAside(entry: Entry): Promise<void> {
    const { top, earlier } = this.#options
    const found = await entryAt(await placeOf(top, entry)).catch(() => undefined)
    if (found === undefined) return
    // Repeating the host's move saves a download and a second copy.
    const moved = earlier.find(
      ({ folder, entries }) => isSame(found, entries.get(entry.path)) && !existsSync(bytesOf(join(folder, entry.path)))
    )
    const to = join(moved?.folder ?? (await (this.#aside ??= this.#makeAside())), entry.path)
    await mkdir(bytesOf(dirname(to)), { recursive: true })
    await rename(bytesOf(found.path), bytesOf(to))
  }

  /** Numbered by the time, since the host counts its own from 1. */
  async #makeAside(): Promise<string> {
    const { top, warn } = this.#options
    const prefix = earlierResultsOf(top)
    let number = Date.now()
    while (existsSync(`${prefix}-${number}`)) number++
    const folder = `${prefix}-${number}`
    await mkdir(folder)
    await writeFile(join(folder, '.gitignore'), RESULT_MARK)
    warn(`earlier or edited results in ${top} were moved to ${folder}`)
    return folder
  }
}

export function byPath(entries: readonly Entry[]): Map<string, Entry> {
  return new Map(entries.map((entry) => [entry.path, entry]))
}

async function placeOf(top: string, entry: Entry): Promise<string> {
  const path = join(top, entry.path)
  const problem =
    pathProblem(entry.path) ?? (entry.type === 'link' ? targetProblem(entry.path, entry.target) : undefined)
  if (problem === undefined && isWithin(await realPathOf(dirname(path)), top)) return path
  throw new Error(`${entry.path} cannot be written: ${problem ?? `a link leads out of ${top}`}`)
}

function isSame(one: Entry, other: Entry | undefined): boolean {
  if (one.type === 'link' && other?.type === 'link') return one.target === other.target
  return (
    one.type === 'file' && other?.type === 'file' && one.sizeBytes === other.sizeBytes && one.mtimeMs === other.mtimeMs
  )
}
