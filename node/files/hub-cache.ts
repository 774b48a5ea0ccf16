/**
 * A provider's cache of a model hub's answers, for use while the hub is unreachable: file lists, small files, and which
 * large ones were public. An answer is private to the requester whose job got it.
 */
import { hash } from 'node:crypto'
import { readdir, readFile, rm, stat } from 'node:fs/promises'
import { join } from 'node:path'
import type { PeerId } from '../../protocol/messages/messages.ts'
import { makeFolder } from '../core/disk/folder.ts'
import { unlessMissing } from '../core/disk/missing.ts'
import { replaceFile } from '../core/disk/replace-file.ts'
import { Queue } from '../core/queues.ts'

const MAX_BYTES = 256 * 2 ** 20
/** Each file counts as at least this much, which limits their number. */
const MIN_FILE_BYTES = 64 * 1024
const CHECKSUM_BYTES = 32

export interface AnswerKey {
  requester: PeerId
  /** Includes the hub's URL. */
  repository: string
  question: string
}

export class HubCache {
  readonly #dir: string
  readonly #maxBytes: number
  readonly #queue = new Queue()
  /** By file name, the oldest first. */
  #sizes: Map<string, number> | undefined

  constructor(dir: string, maxBytes = MAX_BYTES) {
    this.#dir = dir
    this.#maxBytes = Math.min(maxBytes, MAX_BYTES)
  }

  /** Undefined if the answer is absent or damaged. */
  async get(key: AnswerKey): Promise<Buffer | undefined> {
    const bytes = await readFile(join(this.#dir, partsOf(key).join('-'))).catch(() => Buffer.alloc(0))
    const answer = bytes.subarray(CHECKSUM_BYTES)
    return hash('sha256', answer, 'buffer').equals(bytes.subarray(0, CHECKSUM_BYTES)) ? answer : undefined
  }

  async put(key: AnswerKey, answer: Buffer): Promise<void> {
    await this.#queue.run(async () => {
      const sizes = await this.#load()
      const name = partsOf(key).join('-')
      const content = Buffer.concat([hash('sha256', answer, 'buffer'), answer])
      await makeFolder(this.#dir, 0o700)
      await replaceFile(join(this.#dir, name), content, { isDurable: false })
      sizes.delete(name)
      sizes.set(name, content.length)
      const usedBytes = (): number => [...sizes.values()].reduce((sum, size) => sum + Math.max(size, MIN_FILE_BYTES), 0)
      while (usedBytes() > this.#maxBytes) await this.#remove(sizes.keys().next().value!)
    })
  }

  /** Deletes the answers that match all given fields. */
  async forget(key: Partial<AnswerKey>): Promise<void> {
    const parts = partsOf(key)
    await this.#queue.run(async () => {
      for (const name of (await this.#load()).keys())
        if (parts.every((part) => name.includes(part))) await this.#remove(name)
    })
  }

  async #remove(name: string): Promise<void> {
    await rm(join(this.#dir, name), { force: true })
    this.#sizes?.delete(name)
  }

  async #load(): Promise<Map<string, number>> {
    if (this.#sizes !== undefined) return this.#sizes
    const names = (await readdir(this.#dir).catch(unlessMissing)) ?? []
    const files = await Promise.all(names.map(async (name) => ({ name, info: await stat(join(this.#dir, name)) })))
    files.sort((a, b) => a.info.mtimeMs - b.info.mtimeMs)
    this.#sizes = new Map(files.map(({ name, info }) => [name, info.size]))
    return this.#sizes
  }
}

function partsOf({ requester, repository, question }: Partial<AnswerKey>): string[] {
  return [requester, repository, question].flatMap((part) => (part === undefined ? [] : hash('sha256', part)))
}
