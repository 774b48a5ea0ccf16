/**
 * Storage for OpenAI's Files API: uploads and result files. Each has a directory named after its ID, with the metadata
 * in `file.json` and the content in `data.jsonl`. Fine-tuning jobs read the content as a dataset, and batches line by
 * line.
 */
import { randomBytes } from 'node:crypto'
import { readdir, rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { isDiskFull, usableBytes } from '../../core/disk/disk-space.ts'
import { makeFolder } from '../../core/disk/folder.ts'
import { linkOrCopy } from '../../core/disk/hard-link.ts'
import { DamageList } from '../base/damage.ts'
import { StateFile } from '../base/state-file.ts'
import { RefusedError } from '../base/api-errors.ts'
import { moveIntoPlace } from '../../core/disk/sync.ts'
import { nextCreatedMs } from './creation-order.ts'

const GIB = 1024 * 1024 * 1024
/** The storage quotas: one for all local clients together, and one for each guest (a client with an API key). */
const MAX_LOCAL_BYTES = 20 * GIB
const MAX_GUEST_BYTES = 2 * GIB
/** How long batch files are kept, in seconds. It is the same as at OpenAI. */
export const BATCH_FILE_TTL_S = 30 * 86_400
const FILE_ID_PATTERN = /^file-[A-Za-z0-9]{1,64}$/

/** The file object of OpenAI's API. */
export interface FileObject {
  id: string
  object: 'file'
  bytes: number
  /** Unix time in seconds. */
  created_at: number
  filename: string
  purpose: string
  status: 'processed'
  /** Unix time in seconds. Absent if the file is kept until it is deleted. */
  expires_at?: number
}

/** The content of `file.json`. */
interface FileRecord extends FileObject {
  /** The digest of the API key that uploaded it. Absent for local clients. */
  owner?: string
  createdMs: number
}

/** The metadata of a file that is about to be stored. */
export interface NewFile {
  filename: string
  purpose: string
  /** The digest of the API key that uploaded it, or '' for local clients. */
  owner?: string
  /** How long it is kept, in seconds. Default: until it is deleted. */
  keptS?: number | undefined
}

/**
 * Describes what is using a file, such as a fine-tuning job, for an error message. Undefined if the file is not in use.
 */
export type InUseCheck = (id: string) => Promise<string | undefined>

export class ClientFiles {
  readonly #root: string
  readonly #damage: DamageList
  readonly #inUseChecks: InUseCheck[] = []
  #opening: Promise<void> | undefined

  constructor(dataDir: string, damage = new DamageList()) {
    // The path dates from when only fine-tuning used files.
    this.#root = join(dataDir, 'fine-tuning', 'files')
    this.#damage = damage
  }

  /** Registers a check that protects files in use from deletion. */
  addInUseCheck(inUseCheck: InUseCheck): void {
    this.#inUseChecks.push(inUseCheck)
  }

  async add(file: NewFile, content: Uint8Array): Promise<FileObject> {
    return await this.store(file, async (path) => {
      await writeFile(path, content, { mode: 0o600 })
      return content.length
    })
  }

  /**
   * Stores a new file.
   * @param write writes the content to the given path, and returns its size in bytes
   * @throws RefusedError if the quota or disk is full, and any error from `write`
   */
  async store(file: NewFile, write: (path: string) => Promise<number>): Promise<FileObject> {
    await this.open()
    const id = newId('file-')
    // IDs never begin with a dot, so a draft left by a crash is ignored.
    const draft = join(this.#root, `.${id}`)
    try {
      await makeFolder(draft, 0o700)
      const bytes = await write(join(draft, 'data.jsonl'))
      await this.#checkQuota(file.owner ?? '', bytes)
      return await this.#finish(draft, id, file, bytes)
    } catch (error) {
      await rm(draft, { recursive: true, force: true })
      if (isDiskFull(error)) throw new RefusedError(507, 'disk_full', 'the disk of this node is full; delete files')
      throw error
    }
  }

  /** Adds an existing, complete file under a given ID. Does nothing if that ID already exists. */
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
    return toFileObject(record)
  }

  /**
   * Lists an owner's files, newest first.
   * @param owner the API key's digest, or '' for local clients
   */
  async list(owner = ''): Promise<FileObject[]> {
    const ownerFiles = (await this.#all()).filter((record) => (record.owner ?? '') === owner)
    return ownerFiles.sort((a, b) => b.createdMs - a.createdMs || compareIds(a.id, b.id)).map(toFileObject)
  }

  /** @throws RefusedError if the owner has no file with this ID */
  async get(id: string, param = 'id', owner = ''): Promise<FileObject> {
    const record = FILE_ID_PATTERN.test(id) ? await this.#read(id) : undefined
    this.#damage.checkForClient(id)
    if (record === undefined || (record.owner ?? '') !== owner)
      throw new RefusedError(404, 'file_not_found', `there is no file ${id}`, param)
    return toFileObject(record)
  }

  /** The path of a file's content. */
  path(id: string): string {
    return join(this.#root, id, 'data.jsonl')
  }

  /** @throws RefusedError if the file does not exist or is in use */
  async remove(id: string, owner = ''): Promise<void> {
    await this.get(id, 'id', owner)
    await this.#dropUnused(id)
  }

  async #dropUnused(id: string): Promise<void> {
    const inUseReason = await this.#whyInUse(id)
    if (inUseReason !== undefined) throw new RefusedError(409, 'file_in_use', `${inUseReason}; cancel it first`, 'id')
    await this.#drop(id)
  }

  /** Removes partial uploads left by a crash. Later calls wait for the same operation. */
  async open(): Promise<void> {
    this.#opening ??= this.#removeDrafts()
    await this.#opening
  }

  /**
   * Deletes expired files, and those of removed API keys.
   * @param hasKey whether an owner's API key is still valid
   */
  async tidy(hasKey: (owner: string) => Promise<boolean>): Promise<void> {
    for (const { id, owner = '' } of await this.#all())
      if (!(await hasKey(owner)) && (await this.#whyInUse(id)) === undefined) await this.#drop(id)
  }

  /** All file records. Expired files are deleted and omitted. */
  async #all(): Promise<FileRecord[]> {
    const ids = (await readdir(this.#root).catch(() => [])).filter((name) => FILE_ID_PATTERN.test(name))
    const records = await Promise.all(ids.map(async (id) => await this.#read(id)))
    return records.filter((record) => record !== undefined)
  }

  async #removeDrafts(): Promise<void> {
    const drafts = (await readdir(this.#root).catch(() => [])).filter((name) => name.startsWith('.'))
    await Promise.all(drafts.map(async (name) => await rm(join(this.#root, name), { recursive: true, force: true })))
  }

  async #whyInUse(id: string): Promise<string | undefined> {
    for (const inUseCheck of this.#inUseChecks) {
      const inUseReason = await inUseCheck(id)
      if (inUseReason !== undefined) return inUseReason
    }
    return undefined
  }

  async #drop(id: string): Promise<void> {
    await rm(join(this.#root, id), { recursive: true, force: true })
  }

  async #read(id: string): Promise<FileRecord | undefined> {
    const record = await new StateFile<FileRecord>(join(this.#root, id, 'file.json'), 'file')
      .read()
      .catch((error: Error) => void this.#damage.add('file', id, error, async () => await this.#dropUnused(id)))
    if (record !== undefined) this.#damage.unlist(id)
    const isExpired = record?.expires_at !== undefined && record.expires_at * 1000 <= Date.now()
    if (!isExpired || (await this.#whyInUse(id)) !== undefined) return record
    await this.#drop(id)
    return undefined
  }

  async #checkQuota(owner: string, bytes: number): Promise<void> {
    const max = owner === '' ? MAX_LOCAL_BYTES : MAX_GUEST_BYTES
    const used = (await this.list(owner)).reduce((sum, file) => sum + file.bytes, 0)
    if (used + bytes > max) throw quotaExceededError(used, max)
    if ((await usableBytes(this.#root)) <= 0)
      throw new RefusedError(507, 'disk_full', 'the disk of this node is nearly full; delete files')
  }
}

/** The current Unix time in seconds, as OpenAI's API uses it. */
export function nowS(): number {
  return Math.floor(Date.now() / 1000)
}

/** A random alphanumeric ID in the style of OpenAI's API. */
export function newId(prefix: string): string {
  return prefix + randomBytes(12).toString('hex')
}

function toFileObject({ owner: _, createdMs: _createdMs, ...file }: FileRecord): FileObject {
  return file
}

function compareIds(a: string, b: string): number {
  return a < b ? -1 : 1
}

function quotaExceededError(used: number, max: number): RefusedError {
  const mib = (bytes: number): number => Math.round(bytes / 1024 / 1024)
  const message = `your files use ${mib(used)} of ${mib(max)} MiB; delete some with DELETE /v1/files/ID`
  return new RefusedError(413, 'storage_full', message, 'file')
}
