/** Keeps what the requester has fetched, by content, until her node adds it to a job's archive. */
import { cp, lstat, mkdir, mkdtemp, readdir, readlink, rename, rm, stat, utimes } from 'node:fs/promises'
import { join, relative } from 'node:path'
import { digestOfFile } from '../../../../core/disk/file-bytes.ts'
import { cacheFolder } from '../../../../core/disk/user-folders.ts'
import { targetProblem } from '../../../../files/archive/names.ts'
import type { SelectedEntry } from '../../../../files/archive/select.ts'
import { digestOfText } from '../../layer-names.ts'
import { SENT_FOLDER } from '../../packages/supplied.ts'

/** Each job that is packed renews its entries. */
const UNUSED_MS = 90 * 24 * 3_600_000

/** Everything below a folder, parents first, whatever its ignore files say. */
export async function entriesIn(folder: string): Promise<SelectedEntry[]> {
  const found = await readdir(folder, { recursive: true, withFileTypes: true })
  const entries = found.map(
    (each): SelectedEntry => ({
      path: relative(folder, join(each.parentPath, each.name)),
      type: each.isDirectory() ? 'folder' : each.isSymbolicLink() ? 'link' : 'file',
      sizeBytes: 0
    })
  )
  return entries.sort((a, b) => (a.path < b.path ? -1 : 1))
}

export class SourceStore {
  readonly #dir: string
  readonly #scratch: string[] = []

  constructor(env: NodeJS.ProcessEnv) {
    this.#dir = join(cacheFolder(env), 'swarm', 'sources')
  }

  /** An empty folder that lasts until the store is disposed. */
  async scratch(): Promise<string> {
    await mkdir(this.#dir, { recursive: true, mode: 0o700 })
    const folder = await mkdtemp(join(this.#dir, 'scratch-'))
    this.#scratch.push(folder)
    return folder
  }

  /** @returns `folder` holds the files that `fill` has written, in `SENT_FOLDER/id` */
  async add(fill: (into: string) => Promise<unknown>): Promise<{ id: string; folder: string }> {
    const into = await this.scratch()
    const entry = await this.scratch()
    await fill(into)
    const contents: unknown[] = []
    for (const { path, type } of await entriesIn(into)) {
      const file = join(into, path)
      if (type === 'link') contents.push([path, await readlink(file)])
      if (type === 'file') contents.push([path, await digestOfFile(file), (await stat(file)).mode & 0o100])
    }
    const id = digestOfText(JSON.stringify(contents)).slice(0, 32)
    const folder = join(this.#dir, id)
    await mkdir(join(entry, SENT_FOLDER))
    await rename(into, join(entry, SENT_FOLDER, id))
    // It fails if the entry is there already.
    await rename(entry, folder).catch(async () => await utimes(folder, new Date(), new Date()))
    return { id, folder }
  }

  async addTree(cwd: string, paths: readonly string[]): Promise<{ id: string; folder: string }> {
    return await this.add(async (into) => {
      for (const path of paths) {
        const from = join(cwd, path)
        const info = await lstat(from)
        // A link that leads out of a checkout would dangle at the provider.
        if (info.isFile() || (info.isSymbolicLink() && targetProblem(path, await readlink(from)) === undefined))
          await cp(from, join(into, path), { verbatimSymlinks: true })
      }
    })
  }

  async [Symbol.asyncDispose](): Promise<void> {
    if (this.#scratch.length === 0) return
    for (const name of await readdir(this.#dir)) {
      const path = join(this.#dir, name)
      const usedAt = (await stat(path).catch(() => undefined))?.mtimeMs ?? Infinity
      if (this.#scratch.includes(path) || Date.now() - usedAt > UNUSED_MS)
        await rm(path, { recursive: true, force: true })
    }
  }
}
