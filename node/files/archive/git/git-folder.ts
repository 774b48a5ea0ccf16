/** The `.git` of a job. It is written anew, so it has no remotes or hooks. */
import { mkdirSync, readFileSync, statSync, utimesSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { deflateSync } from 'node:zlib'
import type * as z from 'zod'
import { pacer } from '../../../core/disk/file-calls.ts'
import { bytesOf } from '../byte-names.ts'
import type { SelectedEntry } from '../select.ts'
import type { Repository } from '../upload-root.ts'
import { type Algorithm, encodeIndex } from './index-file.ts'
import { type GitHistory, GitHistorySchema, type GitState, GitStateSchema } from './state.ts'
import { UploadedFiles, withHeader } from './uploaded-files.ts'

/** A fixed time, so that the same state gives the same archive. Zip files cannot have one before 1980. */
const MODIFIED_AT = new Date('2000-01-01T00:00:00Z')
const INDEX = '.git/index'
/** Git rejects this index. Without one, `git diff` would report no changes, whatever the files are. */
const NO_INDEX = 'Swarm sends only the commit.\n'
/** An upload keeps only the size and the modification time of a file. */
const STAT_SETTINGS = { 'core.checkStat': 'minimal', 'core.trustctime': 'false' }
const SHA256_SETTINGS = { 'core.repositoryformatversion': '1', 'extensions.objectformat': 'sha256' }

/** The content of each path, parents first. Directories have none. */
type Contents = Map<string, Buffer | string | undefined>

export interface Upload {
  dir: string
  entries: readonly SelectedEntry[]
  /** The limit of the whole archive. */
  maxEntries: number
}

/** Writes `parent/.git`, and returns its entries for packing. */
export async function writeGitFolder(
  parent: string,
  repository: Repository,
  upload: Upload
): Promise<{ entries: SelectedEntry[]; warnings: string[] }> {
  const { head, stateFile, historyFile } = repository
  const read = stateFile === undefined ? undefined : readStored(stateFile, GitStateSchema)
  const history = read && historyFile !== undefined ? readStored(historyFile, GitHistorySchema) : undefined
  const algorithm = (head?.commit ?? read?.files[0]?.id)?.length === 64 ? 'sha256' : 'sha1'
  const state = read && (await new UploadedFiles(upload.dir, upload.entries, algorithm).fit(read))
  const warnings = state?.warnings ?? (head === undefined ? [] : [onlyCommitWarning(repository)])
  if (state !== undefined && historyFile !== undefined && history === undefined)
    warnings.push(`the job gets no git history, because the node cannot read ${historyFile}`)
  const sent = state ?? (head && commitOnly(head))
  if (sent === undefined) return { entries: [], warnings }
  const contents = contentsOf(sent, history, head?.commit, algorithm)
  contents.set(INDEX, state === undefined ? NO_INDEX : encodeIndex(state.files, algorithm))
  // A sparse clone can have far more trees than files.
  if (state !== undefined && upload.entries.length + contents.size > upload.maxEntries) {
    const problem = `the upload would have more than ${upload.maxEntries} files`
    return await writeGitFolder(parent, { ...repository, stateFile: undefined, problem }, upload)
  }
  const entries = await write(parent, contents)
  // Git distrusts the time of a file that is not older than the index.
  const newestMs = sent.files.reduce((most, { seen }) => Math.max(most, seen?.mtimeMs ?? 0), MODIFIED_AT.getTime())
  utimesSync(join(parent, INDEX), MODIFIED_AT, Math.floor(newestMs / 1000) + 1)
  return { entries, warnings }
}

function readStored<T>(file: string, schema: z.ZodType<T>): T | undefined {
  try {
    return statSync(file).isFile() ? schema.parse(JSON.parse(readFileSync(file, 'utf8'))) : undefined
  } catch {
    return undefined
  }
}

/** Callers of the API name no state. */
function onlyCommitWarning({ stateFile, problem }: Repository): string {
  const reason = stateFile === undefined ? problem : `the node cannot read ${stateFile}`
  return `the job gets only the git commit, so \`git status\` and \`git diff\` fail${reason === undefined ? '' : `: ${reason}`}`
}

function commitOnly({ commit, branch, object }: NonNullable<Repository['head']>): GitState {
  const objects = [{ id: commit, type: 'commit' as const, content: object }]
  return { branch, files: [], objects, settings: {}, warnings: [] }
}

function contentsOf(
  state: GitState,
  history: GitHistory | undefined,
  commit: string | undefined,
  algorithm: Algorithm
): Contents {
  const { branch, ignored = [] } = state
  const shallow = history?.shallow ?? (commit === undefined ? [] : [commit])
  const contents: Contents = new Map()
  const add = (path: string, content?: Buffer | string): void => {
    if (path !== '.git') add(dirname(path))
    contents.set(path, content)
  }
  add('.git/HEAD', branch === '' ? `${commit}\n` : `ref: refs/heads/${branch}\n`)
  // Git reads JSON's quoting of a text without control characters.
  const user = state.user && {
    'user.name': JSON.stringify(state.user.name),
    'user.email': JSON.stringify(state.user.email)
  }
  const format = algorithm === 'sha256' && SHA256_SETTINGS
  add('.git/config', configText({ ...STAT_SETTINGS, ...state.settings, ...format, ...user }))
  if (shallow.length > 0) add('.git/shallow', shallow.map((id) => `${id}\n`).join(''))
  if (ignored.length > 0) add('.git/info/exclude', bytesOf(ignored.map(excludeLine).join('')))
  add('.git/refs/heads')
  if (branch !== '' && commit !== undefined) add(`.git/refs/heads/${branch}`, `${commit}\n`)
  add('.git/refs/tags')
  add('.git/objects/pack')
  if (history !== undefined) {
    add('.git/packed-refs', history.refs.map(({ id, name }) => `${id} ${name}\n`).join(''))
    add('.git/objects/pack/pack-history.pack', Buffer.from(history.pack, 'base64'))
    add('.git/objects/pack/pack-history.idx', Buffer.from(history.index, 'base64'))
  }
  // Each object is a file of its own, so that an incremental upload sends only the new ones.
  for (const { id, type, content } of state.objects.toSorted((a, b) => (a.id < b.id ? -1 : 1)))
    add(`.git/objects/${id.slice(0, 2)}/${id.slice(2)}`, deflateSync(withHeader(type, Buffer.from(content, 'base64'))))
  return contents
}

/** A pattern for exactly this path. No pattern can have a line break, so a wildcard stands for one. */
function excludeLine(path: string): string {
  return `/${path.replaceAll(/[\\*?[ ]/g, '\\$&').replaceAll(/[\r\n]/g, '?')}\n`
}

function configText(settings: GitState['settings']): string {
  const sections = Map.groupBy(Object.entries(settings), ([name]) => name.split('.')[0])
  const lines = [...sections].flatMap(([section, pairs]) => [
    `[${section}]`,
    ...pairs.map(([name, value]) => `\t${name.split('.')[1]} = ${value}`)
  ])
  return `${lines.join('\n')}\n`
}

async function write(parent: string, contents: Contents): Promise<SelectedEntry[]> {
  const entries: SelectedEntry[] = []
  const pause = pacer()
  for (const [path, content] of contents) {
    if (content === undefined) mkdirSync(join(parent, path), { recursive: true })
    else writeFileSync(join(parent, path), content)
    entries.push({ path, type: content === undefined ? 'folder' : 'file', sizeBytes: Buffer.byteLength(content ?? '') })
    await pause()
  }
  for (const { path } of entries) utimesSync(join(parent, path), MODIFIED_AT, MODIFIED_AT)
  return entries
}
