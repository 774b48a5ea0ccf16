/**
 * Folders uploaded from a browser as working directories. A folder is deleted once it is packed for a job, after an
 * hour without additions, or when the node stops. Only the folders of the latest jobs are kept, so that they can be
 * rerun.
 */
import { randomBytes } from 'node:crypto'
import { mkdir, open, readdir, readFile, rename, rm, stat, writeFile } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { Readable, Transform } from 'node:stream'
import { pipeline } from 'node:stream/promises'
import type { ReadableStream } from 'node:stream/web'
import { SwarmError } from '../../protocol/errors.ts'
import { pathProblem } from './archive/names.ts'

const IDLE_TIMEOUT_MS = 3_600_000
/** Limits for one folder. Larger data should be shared with `swarm data add`. */
const MAX_BYTES = 4 * 2 ** 30
const MAX_FILES = 20_000
/** How many folders are kept. Together they hold at most `MAX_BYTES`. */
const MAX_KEPT_FOLDERS = 50
/** Suffix of the marker file next to a kept folder. The marker contains the folder's size. */
const KEPT_SUFFIX = '.kept'

export function isUploadFolder(path: string): boolean {
  return /\/uploads\/[0-9a-f]{32}$/.test(path)
}

export const ENTRY_TYPES = ['file', 'executable', 'directory'] as const
export type EntryType = (typeof ENTRY_TYPES)[number]

interface Upload {
  bytes: number
  files: number
  timer: NodeJS.Timeout
}

export class Uploads {
  readonly #root: string
  readonly #activeUploads = new Map<string, Upload>()
  #cleared: Promise<void> | undefined

  /** @param root the parent of all upload folders, which must contain nothing else */
  constructor(root: string) {
    this.#root = root
  }

  async begin(): Promise<string> {
    // Remove the leftovers of a node that was killed.
    await (this.#cleared ??= this.#clear())
    const id = randomBytes(16).toString('hex')
    await mkdir(join(this.#root, id), { recursive: true, mode: 0o700 })
    this.#activeUploads.set(id, {
      bytes: 0,
      files: 0,
      timer: setTimeout(() => void this.remove(id), IDLE_TIMEOUT_MS).unref()
    })
    return id
  }

  /** @throws SwarmError if there is no such upload, it is too large, or the path points outside it */
  async add(
    id: string,
    path: string,
    content: ReadableStream<Uint8Array> | null,
    type: EntryType = 'file'
  ): Promise<void> {
    const upload = this.#find(id)
    const problem = pathProblem(path)
    if (problem !== undefined)
      throw new SwarmError('UploadError', 'ERR_UPLOAD', `${path} cannot be uploaded: ${problem}`)
    upload.timer.refresh()
    const file = join(this.folder(id), path)
    if (type === 'directory') {
      if (upload.files >= MAX_FILES) throw tooLargeError()
      upload.files += 1
      await mkdir(file, { recursive: true, mode: 0o700 })
      return
    }
    await mkdir(dirname(file), { recursive: true, mode: 0o700 })
    // Never overwrite, so that no path can be redirected through an earlier file.
    const handle = await open(file, 'wx', type === 'executable' ? 0o700 : 0o600)
    upload.files += 1
    let bytes = 0
    const counter = new Transform({
      transform(chunk: Uint8Array, _, done) {
        bytes += chunk.length
        upload.bytes += chunk.length
        done(upload.bytes > MAX_BYTES || upload.files > MAX_FILES ? tooLargeError() : null, chunk)
      }
    })
    try {
      const from = content === null ? Readable.from([]) : Readable.fromWeb(content)
      await pipeline(from, counter, handle.createWriteStream())
    } catch (error) {
      // Remove the partial file, so that no job runs with it.
      upload.files -= 1
      upload.bytes -= bytes
      await rm(file, { force: true })
      throw error
    }
  }

  /** @throws SwarmError if there is no such upload */
  folder(id: string): string {
    this.#find(id)
    return join(this.#root, id)
  }

  /** Ends an upload and keeps its folder, across restarts, until newer ones evict it. Never rejects. */
  async keep(id: string): Promise<void> {
    const upload = this.#activeUploads.get(id)
    if (upload === undefined) return
    clearTimeout(upload.timer)
    this.#activeUploads.delete(id)
    try {
      await writeFile(join(this.#root, `${id}${KEPT_SUFFIX}`), String(upload.bytes))
      await this.#removeOldest()
    } catch {
      // The job is already submitted, and an error would make the user submit it again. The next start cleans up.
    }
  }

  async #removeOldest(): Promise<void> {
    const markers = (await readdir(this.#root)).filter((name) => name.endsWith(KEPT_SUFFIX))
    const keptFolders = await Promise.all(
      markers.map(async (name) => {
        const mark = join(this.#root, name)
        return { mark, keptAt: (await stat(mark)).mtimeMs, bytes: Number(await readFile(mark, 'utf8')) }
      })
    )
    let total = 0
    for (const [index, { mark, bytes }] of keptFolders.sort((a, b) => b.keptAt - a.keptAt).entries()) {
      total += bytes
      if (index < MAX_KEPT_FOLDERS && total <= MAX_BYTES) continue
      await removeKept(mark)
    }
  }

  async #clear(): Promise<void> {
    const names = await readdir(this.#root).catch((): string[] => [])
    const leftovers = names.filter((name) => !name.endsWith(KEPT_SUFFIX) && !names.includes(`${name}${KEPT_SUFFIX}`))
    for (const name of leftovers) await rm(join(this.#root, name), { recursive: true, force: true })
  }

  async remove(id: string): Promise<void> {
    const upload = this.#activeUploads.get(id)
    if (upload === undefined) return await removeKept(join(this.#root, `${id}${KEPT_SUFFIX}`))
    clearTimeout(upload.timer)
    this.#activeUploads.delete(id)
    await rm(join(this.#root, id), { recursive: true, force: true })
  }

  async close(): Promise<void> {
    await Promise.all([...this.#activeUploads.keys()].map(async (id) => await this.remove(id)))
  }

  #find(id: string): Upload {
    const upload = this.#activeUploads.get(id)
    if (upload === undefined)
      throw new SwarmError('UploadError', 'ERR_UPLOAD_GONE', 'this upload no longer exists: drop the directory again')
    return upload
  }
}

async function removeKept(marker: string): Promise<void> {
  await rm(marker, { force: true })
  // Rename first, so that a job is never rerun with a partly deleted folder.
  const removed = `${marker}.removed`
  await rename(marker.slice(0, -KEPT_SUFFIX.length), removed).catch(() => {})
  await rm(removed, { recursive: true, force: true })
}

function tooLargeError(): SwarmError {
  const message = `more than ${MAX_BYTES / 2 ** 30} GiB or ${MAX_FILES} files: list what the program does not need in .swarmignore, and share data with \`swarm data add\``
  return new SwarmError('UploadError', 'ERR_UPLOAD', message)
}
