/** Fits the state of a repository to the files that are really uploaded, which only the node knows. */
import { hash } from 'node:crypto'
import { lstat, readFile, readlink } from 'node:fs/promises'
import { someNames } from '../../../core/text/some-names.ts'
import { pathIn, shownName } from '../byte-names.ts'
import type { SelectedEntry } from '../select.ts'
import { EARLIEST_MS } from '../write-tar.ts'
import type { Algorithm } from './index-file.ts'
import type { GitObject, GitState, TrackedFile } from './state.ts'

/** Unchanged files are sent a second time as objects, so that git can compare them after the program has changed them. */
const COPIES = { maxFiles: 500, maxFileBytes: 256 << 10, maxBytes: 4 << 20 }
/** A snapshot for `--on` does not keep times exactly. */
const TIME_PRECISION_MS = 1
const MAX_NAMES = 5

/** An object as git hashes and stores it. */
export function withHeader(type: GitObject['type'], content: Buffer): Buffer {
  return Buffer.concat([Buffer.from(`${type} ${content.length}\0`), content])
}

export class UploadedFiles {
  readonly #dir: string
  readonly #entries: Map<string, SelectedEntry>
  readonly #algorithm: Algorithm

  constructor(dir: string, entries: readonly SelectedEntry[], algorithm: Algorithm) {
    this.#dir = dir
    this.#entries = new Map(entries.map((entry) => [entry.path, entry]))
    this.#algorithm = algorithm
  }

  async fit(state: GitState): Promise<GitState> {
    const files: TrackedFile[] = []
    for (const file of state.files) files.push(file.status === 'clean' ? await this.#fitClean(file) : file)
    const absent = state.files.filter(({ path, status }) => status !== 'deleted' && !this.#entries.has(path))
    const absentPaths = new Set(absent.map(({ path }) => path))
    const allowed = state.objects.filter(({ path }) => path === undefined || !absentPaths.has(path))
    const objects = [...allowed, ...(await this.#copiesOf(files))]
    const ids = new Set(objects.map(({ id }) => id))
    // `git diff` reads a changed file's old content even to list its name, in case the file was only touched.
    const lacksOldContent = files.some(({ status, id }) => status === 'modified' && !ids.has(id))
    const settings = { ...state.settings, ...(lacksOldContent && { 'diff.autoRefreshIndex': 'false' }) }
    // The job learns no name that it does not get anyway.
    const ignored = state.ignored?.filter((path) => this.#entries.has(path))
    return { ...state, files, ignored, objects, settings, warnings: [...state.warnings, ...absenceWarnings(absent)] }
  }

  async #fitClean(file: TrackedFile): Promise<TrackedFile> {
    const entry = this.#entries.get(file.path)
    // It is the upload that differs from the commit, and not the user's work.
    if (entry === undefined) return { ...file, status: 'unchecked', seen: undefined }
    if (file.seen === undefined) return file
    const info = entry.info ?? (await lstat(pathIn(this.#dir, file.path)).catch(() => undefined))
    const isUnchanged =
      info?.size === file.seen.sizeBytes &&
      (Math.abs(info.mtimeMs - file.seen.mtimeMs) <= TIME_PRECISION_MS || (await this.#blobOf(file)) !== undefined)
    if (!isUnchanged) return { ...file, status: 'modified', seen: undefined }
    return { ...file, seen: { sizeBytes: info.size, mtimeMs: Math.max(EARLIEST_MS, info.mtimeMs) } }
  }

  /** Files near the root come first, because programs write their lock files and metrics there. */
  async #copiesOf(files: readonly TrackedFile[]): Promise<GitObject[]> {
    const depthOf = ({ path }: TrackedFile): number => path.split('/').length
    const small = files.filter(({ seen }) => seen !== undefined && seen.sizeBytes <= COPIES.maxFileBytes)
    const copies: GitObject[] = []
    let roomBytes = COPIES.maxBytes
    for (const file of small.sort((a, b) => depthOf(a) - depthOf(b)).slice(0, COPIES.maxFiles)) {
      roomBytes -= file.seen?.sizeBytes ?? 0
      if (roomBytes < 0) break
      const blob = await this.#blobOf(file)
      if (blob !== undefined) copies.push(blob)
    }
    return copies
  }

  /** Undefined unless the uploaded file is exactly the blob that the index names. */
  async #blobOf({ path, id }: TrackedFile): Promise<GitObject | undefined> {
    const file = pathIn(this.#dir, path)
    const isLink = this.#entries.get(path)?.type === 'link'
    const content = await (isLink ? readlink(file, 'buffer') : readFile(file)).catch(() => undefined)
    if (content === undefined || hash(this.#algorithm, withHeader('blob', content)) !== id) return undefined
    return { id, type: 'blob', content: content.toString('base64') }
  }
}

function absenceWarnings(absent: readonly TrackedFile[]): string[] {
  const changed = absent.filter(({ status }) => status === 'modified' || status === 'intended')
  if (changed.length === 0) return []
  const names = someNames([...new Set(changed.map(({ path }) => shownName(path)))], MAX_NAMES)
  return [`git in the job reports ${names} as deleted instead of changed, because the upload leaves it out`]
}
