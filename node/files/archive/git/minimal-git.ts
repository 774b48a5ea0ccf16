/** The `.git` of a job. It is written anew from the current commit, so it has no history, remotes or settings. */
import { mkdir, utimes, writeFile } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { deflateSync } from 'node:zlib'
import type { SelectedEntry } from '../select.ts'
import type { Repository } from '../upload-root.ts'

type Head = NonNullable<Repository['head']>

/** A fixed time, so that the same commit gives the same archive. Zip files cannot have one before 1980. */
const MODIFIED_AT = new Date('2000-01-01T00:00:00Z')
const SHA256_CONFIG = '[core]\nrepositoryformatversion = 1\n[extensions]\nobjectformat = sha256\n'

/** The content of each path, parents first. Directories have none. */
export function minimalGit({ commit, branch, object }: Head): Map<string, Buffer | string | undefined> {
  const body = Buffer.from(object, 'base64')
  const paths: ReturnType<typeof minimalGit> = new Map()
  const add = (path: string, content?: Buffer | string): void => {
    if (path !== '.git') add(dirname(path))
    paths.set(path, content)
  }
  add('.git/HEAD', branch === '' ? `${commit}\n` : `ref: refs/heads/${branch}\n`)
  add('.git/config', commit.length === 64 ? SHA256_CONFIG : '')
  // Git rejects this index. Without one, `git diff` would report no changes, whatever the files are.
  add('.git/index', 'Swarm sends only the commit.\n')
  add('.git/shallow', `${commit}\n`)
  add('.git/refs/heads')
  if (branch !== '') add(`.git/refs/heads/${branch}`, `${commit}\n`)
  const loose = deflateSync(Buffer.concat([Buffer.from(`commit ${body.length}\0`), body]))
  add(`.git/objects/${commit.slice(0, 2)}/${commit.slice(2)}`, loose)
  return paths
}

/** Writes `dir/.git`, and returns its entries for packing. */
export async function writeMinimalGit(dir: string, head: Head): Promise<SelectedEntry[]> {
  const entries: SelectedEntry[] = []
  for (const [path, content] of minimalGit(head)) {
    await (content === undefined ? mkdir(join(dir, path), { recursive: true }) : writeFile(join(dir, path), content))
    entries.push({ path, type: content === undefined ? 'folder' : 'file', sizeBytes: Buffer.byteLength(content ?? '') })
  }
  for (const { path } of entries) await utimes(join(dir, path), MODIFIED_AT, MODIFIED_AT)
  return entries
}
