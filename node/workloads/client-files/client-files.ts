/**
 * Files that clients of OpenAI's API have uploaded, and those with results. Each has a folder that is named by its id, with
 * `file.json` and the content in `data.jsonl`. Fine-tuning jobs read the content as a data set, and batches line by line.
 */
import { randomBytes } from 'node:crypto'
import { readdir, rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { isDiskFull, usableBytes } from '../../core/disk/disk-space.ts'
import { makeFolder } from '../../core/disk/folder.ts'
import { linkOrCopy } from '../../core/disk/hard-link.ts'
import { readJson } from '../../core/text/json.ts'
import { RefusedError } from '../base/api-errors.ts'
import { moveIntoPlace } from '../../core/disk/sync.ts'
import { createdMsOf, nextCreatedMs } from './creation-order.ts'

const GIB = 1024 * 1024 * 1024
/** All files of the programs of this machine together, and those of each other key. */
const MAX_OWN_BYTES = 20 * GIB
const MAX_GUEST_BYTES = 2 * GIB
/** As long as OpenAI keeps the files of batches. */
export const BATCH_FILE_S = 30 * 86_400
const ID = /^file-[A-Za-z0-9]{1,64}$/

/** A file as OpenAI's API shows it. */
export interface FileObject {
  id: string
  object: 'file'
  bytes: number
  /** Seconds. */
  created_at: number
  filename: string
  purpose: string
  status: 'processed'
  /** Seconds. Absent if it stays until somebody deletes it. */
  expires_at?: number
}

/** The content of `file.json`. */
interface FileRecord extends FileObject {
  /** The checksum of the key with which it came. Absent for programs of this machine. */
  owner?: string
  createdMs?: number
}

/** What is known of a file before it is stored. */
export interface NewFile {
  filename: string
  purpose: string
  /** Of the key with which it came: '' for programs of this machine. */
  owner?: string
  /** How long it is kept. Default: until somebody deletes it. */
  keptS?: number | undefined
}

/** Says who needs a file, as in `the job ftjob-1 learns from it`. Undefined if nobody does. */
export type UserOf = (id: string) => Promise<string | undefined>

export class ClientFiles {
  readonly #root: string
  readonly #maxBytes: number
  readonly #users: UserOf[] = []
  #opening: Promise<void> | undefined

  /** @param maxBytes for all files of the programs of this machine */
  constructor(dataDir: string, maxBytes = MAX_OWN_BYTES) {
    // Where files for fine-tuning lay before there were others.
    this.#root = join(dataDir, 'fine-tuning', 'files')
    this.#maxBytes = maxBytes
  }

  /** Files that somebody needs are not deleted. */
  keepFor(userOf: UserOf): void {
    this.#users.push(userOf)
  }

  async add(file: NewFile, content: Uint8Array): Promise<FileObject> {
    return await this.store(file, async (path) => {
      await writeFile(path, content, { mode: 0o600 })
      return content.length
    })
  }

  /**
   * Stores what `write` has written to a path. @param write returns the number of bytes
   * @throws RefusedError if there is no room, and what `write` throws
   */
  async store(file: NewFile, write: (path: string) => Promise<number>): Promise<FileObject> {
    await this.open()
    const id = newId('file-')
    // No id begins with a dot, so a crash leaves nothing that counts.
    const draft = join(this.#root, `.${id}`)
    try {
      await makeFolder(draft, 0o700)
      const bytes = await write(join(draft, 'data.jsonl'))
      await this.#checkRoom(file.owner ?? '', bytes)
      return await this.#finish(draft, id, file, bytes)
    } catch (error) {
      await rm(draft, { recursive: true, force: true })
      if (isDiskFull(error)) throw new RefusedError(507, 'disk_full', 'the disk of this node is full; delete files')
      throw error
    }
  }

  /** Takes over a file that is complete, under an id that was chosen before. Does nothing if it has done so already. */
  async adopt(id: string, file: NewFile, path: string, bytes: number): Promise<void> {
    await this.open()
    if ((await this.#read(id)) !== undefined) return
    const draft = join(this.#root, `.${id}`)
    await rm(draft, { recursive: true, force: true })
    await makeFolder(draft, 0o700)
    await linkOrCopy(path, join(draft, 'data.jsonl'))
    await this.#finish(draft, id, file, bytes)
  }

  async #finish(draft: string, id: string, file: NewFile, bytes: number): Promise<FileObject> {
    const { filename, purpose, owner = '', keptS } = file
    const created_at = nowS()
    const createdMs = nextCreatedMs()
    const record: FileRecord = {
      id,
      object: 'file',
      bytes,
      created_at,
      filename,
      purpose,
      status: 'processed',
      createdMs,
      ...(keptS === undefined ? {} : { expires_at: created_at + keptS }),
      ...(owner === '' ? {} : { owner })
    }
    await writeFile(join(draft, 'file.json'), JSON.stringify(record), { mode: 0o600 })
    await moveIntoPlace(draft, join(this.#root, id))
    return shown(record)
  }

  /** The newest first. @param owner whose files: '' for those of programs of this machine */
  async list(owner = ''): Promise<FileObject[]> {
    const own = (await this.#all()).filter((record) => (record.owner ?? '') === owner)
    const timeOf = (record: FileRecord): number => createdMsOf(record.createdMs, record)
    return own.sort((a, b) => timeOf(b) - timeOf(a) || order(a.id, b.id)).map(shown)
  }

  /** @throws RefusedError if its owner has none of this id */
  async get(id: string, param = 'id', owner = ''): Promise<FileObject> {
    const record = ID.test(id) ? await this.#read(id) : undefined
    if (record === undefined || (record.owner ?? '') !== owner)
      throw new RefusedError(404, 'file_not_found', `there is no file ${id}`, param)
    return shown(record)
  }

  /** Where the content is. */
  path(id: string): string {
    return join(this.#root, id, 'data.jsonl')
  }

  /** @throws RefusedError if there is none, or somebody needs it */
  async remove(id: string, owner = ''): Promise<void> {
    await this.get(id, 'id', owner)
    const user = await this.#userOf(id)
    if (user !== undefined) throw new RefusedError(409, 'file_in_use', `${user}; cancel it first`, 'id')
    await this.#drop(id)
  }

  /** Removes what a crash has left of uploads. Later calls return the same promise. */
  async open(): Promise<void> {
    this.#opening ??= this.#removeDrafts()
    await this.#opening
  }

  /** Deletes files whose time is over, and those of removed keys. @param hasKey whether the key of an owner is still valid */
  async tidy(hasKey: (owner: string) => Promise<boolean>): Promise<void> {
    for (const { id, owner = '' } of await this.#all())
      if (!(await hasKey(owner)) && (await this.#userOf(id)) === undefined) await this.#drop(id)
  }

  /** Without those whose time is over, which are deleted. */
  async #all(): Promise<FileRecord[]> {
    const ids = (await readdir(this.#root).catch(() => [])).filter((name) => ID.test(name))
    const records = await Promise.all(ids.map(async (id) => await this.#read(id)))
    return records.filter((record) => record !== undefined)
  }

  async #removeDrafts(): Promise<void> {
    const drafts = (await readdir(this.#root).catch(() => [])).filter((name) => name.startsWith('.'))
    await Promise.all(drafts.map(async (name) => await rm(join(this.#root, name), { recursive: true, force: true })))
  }

  async #userOf(id: string): Promise<string | undefined> {
    for (const userOf of this.#users) {
      const user = await userOf(id)
      if (user !== undefined) return user
    }
    return undefined
  }

  async #drop(id: string): Promise<void> {
    await rm(join(this.#root, id), { recursive: true, force: true })
  }

  async #read(id: string): Promise<FileRecord | undefined> {
    const record = await readJson<FileRecord>(join(this.#root, id, 'file.json'))
    const isOver = record?.expires_at !== undefined && record.expires_at * 1000 <= Date.now()
    if (!isOver || (await this.#userOf(id)) !== undefined) return record
    await this.#drop(id)
    return undefined
  }

  async #checkRoom(owner: string, bytes: number): Promise<void> {
    const max = owner === '' ? this.#maxBytes : MAX_GUEST_BYTES
    const used = (await this.list(owner)).reduce((sum, file) => sum + file.bytes, 0)
    if (used + bytes > max) throw full(used, max)
    if ((await usableBytes(this.#root)) <= 0)
      throw new RefusedError(507, 'disk_full', 'the disk of this node is nearly full; delete files')
  }
}

/** The time as OpenAI's API has it. */
export function nowS(): number {
  return Math.floor(Date.now() / 1000)
}

/** Letters and digits, as in the ids of OpenAI's API. */
export function newId(prefix: string): string {
  return prefix + randomBytes(12).toString('hex')
}

function shown({ owner: _, createdMs: _createdMs, ...file }: FileRecord): FileObject {
  return file
}

function order(a: string, b: string): number {
  return a < b ? -1 : 1
}

function full(used: number, max: number): RefusedError {
  const mib = (bytes: number): number => Math.round(bytes / 1024 / 1024)
  const message = `your files use ${mib(used)} of ${mib(max)} MiB; delete some with DELETE /v1/files/ID`
  return new RefusedError(413, 'storage_full', message, 'file')
}
