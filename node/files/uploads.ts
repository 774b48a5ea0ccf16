/**
 * Folders that somebody uploads from a browser, to run a program in them. Each is gone as soon as it is packed for a job, or
 * nobody has added to it for an hour, or the node ends. Only those of the latest jobs are kept, to run them again.
 */
import { randomBytes } from 'node:crypto'
import { mkdir, open, readdir, readFile, rename, rm, stat, writeFile } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { Readable, Transform } from 'node:stream'
import { pipeline } from 'node:stream/promises'
import type { ReadableStream } from 'node:stream/web'
import { SwarmError } from '../../protocol/errors.ts'
import { pathProblem } from './archive/names.ts'

const KEEP_MS = 3_600_000
/** What one folder may hold. Larger data are no part of a program: `swarm data add` shares them. */
const MOST_BYTES = 4 * 2 ** 30
const MOST_FILES = 20_000
/** How many folders are kept. Together they hold at most `MOST_BYTES`. */
const MOST_KEPT = 50
/** Ends the name of a file beside a kept folder, which has the folder's size. */
const KEPT = '.kept'

export function isUploadFolder(path: string): boolean {
  return /\/uploads\/[0-9a-f]{32}$/.test(path)
}

interface Upload {
  bytes: number
  files: number
  timer: NodeJS.Timeout
}

export class Uploads {
  readonly #root: string
  readonly #open = new Map<string, Upload>()
  #cleared: Promise<void> | undefined

  /** @param root a folder for all of them, in which nothing else is */
  constructor(root: string) {
    this.#root = root
  }

  async begin(): Promise<string> {
    // What a killed node has left.
    await (this.#cleared ??= this.#clear())
    const id = randomBytes(16).toString('hex')
    await mkdir(join(this.#root, id), { recursive: true, mode: 0o700 })
    this.#open.set(id, { bytes: 0, files: 0, timer: setTimeout(() => void this.remove(id), KEEP_MS).unref() })
    return id
  }

  /** @throws SwarmError if there is no such upload, it is too large, or the path leads out of it */
  async add(id: string, path: string, content: ReadableStream<Uint8Array> | null): Promise<void> {
    const upload = this.#find(id)
    const problem = pathProblem(path)
    if (problem !== undefined)
      throw new SwarmError('UploadError', 'ERR_UPLOAD', `${path} cannot be uploaded: ${problem}`)
    upload.timer.refresh()
    const file = join(this.folder(id), path)
    await mkdir(dirname(file), { recursive: true, mode: 0o700 })
    // Nothing is replaced, so that no path can lead through a file that came before.
    const handle = await open(file, 'wx', 0o600)
    upload.files += 1
    let bytes = 0
    const counter = new Transform({
      transform(chunk: Uint8Array, _, done) {
        bytes += chunk.length
        upload.bytes += chunk.length
        done(upload.bytes > MOST_BYTES || upload.files > MOST_FILES ? tooLarge() : null, chunk)
      }
    })
    try {
      const from = content === null ? Readable.from([]) : Readable.fromWeb(content)
      await pipeline(from, counter, handle.createWriteStream())
    } catch (error) {
      // A job would run with a part of the file.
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

  /** Ends an upload and keeps its folder, also after a restart, until newer ones need the room. It never fails. */
  async keep(id: string): Promise<void> {
    const upload = this.#open.get(id)
    if (upload === undefined) return
    clearTimeout(upload.timer)
    this.#open.delete(id)
    try {
      await writeFile(join(this.#root, `${id}${KEPT}`), String(upload.bytes))
      await this.#removeOldest()
    } catch {
      // Its job is submitted, and an error would make the user submit it again. The next start tidies up.
    }
  }

  async #removeOldest(): Promise<void> {
    const marks = (await readdir(this.#root)).filter((name) => name.endsWith(KEPT))
    const kept = await Promise.all(
      marks.map(async (name) => {
        const mark = join(this.#root, name)
        return { mark, keptAt: (await stat(mark)).mtimeMs, bytes: Number(await readFile(mark, 'utf8')) }
      })
    )
    let total = 0
    for (const [at, { mark, bytes }] of kept.sort((a, b) => b.keptAt - a.keptAt).entries()) {
      total += bytes
      if (at < MOST_KEPT && total <= MOST_BYTES) continue
      await removeKept(mark)
    }
  }

  async #clear(): Promise<void> {
    const names = await readdir(this.#root).catch((): string[] => [])
    const left = names.filter((name) => !name.endsWith(KEPT) && !names.includes(`${name}${KEPT}`))
    for (const name of left) await rm(join(this.#root, name), { recursive: true, force: true })
  }

  async remove(id: string): Promise<void> {
    const upload = this.#open.get(id)
    if (upload === undefined) return await removeKept(join(this.#root, `${id}${KEPT}`))
    clearTimeout(upload.timer)
    this.#open.delete(id)
    await rm(join(this.#root, id), { recursive: true, force: true })
  }

  async close(): Promise<void> {
    await Promise.all([...this.#open.keys()].map(async (id) => await this.remove(id)))
  }

  #find(id: string): Upload {
    const upload = this.#open.get(id)
    if (upload === undefined)
      throw new SwarmError('UploadError', 'ERR_UPLOAD_GONE', 'this upload no longer exists: drop the directory again')
    return upload
  }
}

async function removeKept(mark: string): Promise<void> {
  await rm(mark, { force: true })
  // A job must not run again with a part of its files.
  const removed = `${mark}.removed`
  await rename(mark.slice(0, -KEPT.length), removed).catch(() => {})
  await rm(removed, { recursive: true, force: true })
}

function tooLarge(): SwarmError {
  const message = `more than ${MOST_BYTES / 2 ** 30} GiB or ${MOST_FILES} files: list what the program does not need in .swarmignore, and share data with \`swarm data add\``
  return new SwarmError('UploadError', 'ERR_UPLOAD', message)
}
