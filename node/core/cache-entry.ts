/** A JSON file in the user's cache directory, which caches a value across commands. */
import { createHash } from 'node:crypto'
import { mkdir, readdir, rm, stat } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import type * as z from 'zod'
import { readJson } from './text/json.ts'
import { replaceFile } from './disk/replace-file.ts'
import { cacheFolder } from './disk/user-folders.ts'

const TTL_MS = 30 * 24 * 3_600_000

/** Never throws: a cache that cannot be read or written only costs time. */
export class CacheEntry<T> {
  readonly file: string
  readonly #schema: z.ZodType<T>

  /** @param kind the name of the subdirectory for entries of this type */
  constructor(kind: string, key: unknown, schema: z.ZodType<T>, env: NodeJS.ProcessEnv = process.env) {
    const name = createHash('sha256').update(JSON.stringify(key)).digest('hex')
    this.file = join(cacheFolder(env), 'swarm', kind, `${name}.json`)
    this.#schema = schema
  }

  async read(): Promise<T | undefined> {
    return this.#schema.safeParse(await readJson(this.file).catch(() => undefined)).data
  }

  /** Also evicts the entries of this kind that have not been written for a month. */
  async write(value: T): Promise<void> {
    const dir = dirname(this.file)
    try {
      await mkdir(dir, { recursive: true, mode: 0o700 })
      await replaceFile(this.file, JSON.stringify(value), { isDurable: false })
      for (const name of await readdir(dir))
        if (Date.now() - (await stat(join(dir, name))).mtimeMs > TTL_MS) await rm(join(dir, name), { force: true })
    } catch {
      // Best effort: the next command recomputes the value.
    }
  }
}
