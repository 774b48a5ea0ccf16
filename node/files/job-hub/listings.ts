/**
 * Formats a snapshot as Hugging Face API responses. Xet fields are omitted, so that clients download over plain HTTP.
 */
import { hash } from 'node:crypto'
import type { HubFile } from '../models/file-list.ts'
import type { Snapshot } from './snapshot.ts'

export interface TreeEntry {
  type: 'file' | 'directory'
  path: string
  size: number | null
  oid: string
  lfs?: { oid: string; sha256: string; size: number | null; pointerSize: number }
}

/** The `siblings` rows of a revision response, which is Hugging Face's name for a repository's files. */
export function* siblingsOf({ commit, files }: Snapshot): Generator<object> {
  for (const file of files) {
    const { path, size, oid, lfs } = fileEntry(commit, file)
    yield { rfilename: path, size, blobId: oid, lfs }
  }
}

/** The files and directories whose paths satisfy `isWanted`. */
export function* entriesOf({ commit, files }: Snapshot, isWanted: (path: string) => boolean): Generator<TreeEntry> {
  const seen = new Set<string>()
  for (const file of files) {
    for (let end = file.path.indexOf('/'); end >= 0; end = file.path.indexOf('/', end + 1)) {
      const path = file.path.slice(0, end)
      if (seen.has(path) || !isWanted(path)) continue
      seen.add(path)
      yield { type: 'directory', path, size: 0, oid: hash('sha1', `${commit}/${path}`) }
    }
    if (isWanted(file.path)) yield fileEntry(commit, file)
  }
}

function fileEntry(commit: string, { path, sizeBytes, sha256, git }: HubFile): TreeEntry {
  const size = sizeBytes ?? null
  if (sha256 === undefined) return { type: 'file', path, size, oid: git ?? hash('sha1', `${commit}/${path}`) }
  const pointer = `version https://git-lfs.github.com/spec/v1\noid sha256:${sha256}\nsize ${size}\n`
  const oid = hash('sha1', `blob ${pointer.length}\0${pointer}`)
  return { type: 'file', path, size, oid, lfs: { oid: sha256, sha256, size, pointerSize: pointer.length } }
}
