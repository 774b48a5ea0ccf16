/**
 * A content-addressed cache of the packages that the requester has fetched, from which its node adds them to a job's
 * archive.
 */
import { cp, lstat, mkdir, mkdtemp, readdir, readlink, rename, rm, stat, utimes } from 'node:fs/promises'
import { join, relative } from 'node:path'
import { digestOfFile } from '../../../../core/disk/file-bytes.ts'
import { cacheFolder } from '../../../../core/disk/user-folders.ts'
import { targetProblem } from '../../../../files/archive/names.ts'
import type { SelectedEntry } from '../../../../files/archive/select.ts'
import { digestOfText } from '../../layer-names.ts'
import { SENT_FOLDER } from '../../packages/supplied.ts'

/** Entries that are unused for this long are deleted. Packing a job refreshes the entries that it uses. */
const UNUSED_MS = 90 * 24 * 3_600_000

/** Lists a folder recursively, parents first, disregarding ignore files. */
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

  /** @returns the entry's ID and folder. The files that `fill` wrote are in `SENT_FOLDER/id` inside that folder. */
  async add(fill: (targetDir: string) => Promise<unknown>): Promise<{ id: string; folder: string }> {
    const targetDir = await this.scratch()
    const entry = await this.scratch()
    await fill(targetDir)
    const contents: unknown[] = []
    for (const { path, type } of await entriesIn(targetDir)) {
      const file = join(targetDir, path)
      if (type === 'link') contents.push([path, await readlink(file)])
      if (type === 'file') contents.push([path, await digestOfFile(file), (await stat(file)).mode & 0o100])
    }
    const id = digestOfText(JSON.stringify(contents)).slice(0, 32)
    const folder = join(this.#dir, id)
    await mkdir(join(entry, SENT_FOLDER))
    await rename(targetDir, join(entry, SENT_FOLDER, id))
    // The rename fails if the entry already exists. Then only refresh its timestamp.
    await rename(entry, folder).catch(async () => await utimes(folder, new Date(), new Date()))
    return { id, folder }
  }

  async addTree(cwd: string, paths: readonly string[]): Promise<{ id: string; folder: string }> {
    return await this.add(async (targetDir) => {
      for (const path of paths) {
        const from = join(cwd, path)
        const info = await lstat(from)
        // Skip symlinks that point outside the checkout, since they would dangle on the provider.
        if (info.isFile() || (info.isSymbolicLink() && targetProblem(path, await readlink(from)) === undefined))
          await cp(from, join(targetDir, path), { verbatimSymlinks: true })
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
