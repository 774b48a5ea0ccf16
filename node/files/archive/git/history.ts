/** The commits, branches and tags that a job gets. It gets no trees and files of earlier commits. */
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { peekText } from '../../../core/disk/text-file.ts'
import { hasToken } from '../../../core/text/token-formats.ts'
import type { GitReader } from './reader.ts'
import type { GitHistory, GitObject } from './state.ts'

const MAX_COMMITS = 100_000
const REF_FORMAT = '--format=%(objectname) %(refname) %(objecttype) %(*objecttype)'

/** All that the history depends on. */
export interface Tips extends Pick<GitHistory, 'refs' | 'shallow'> {
  head: string
}

/** The commits with their trees. */
export async function readCommits(reader: GitReader, commits: string[]): Promise<GitObject[]> {
  const lines = await reader.lines('rev-list', '--objects', '--no-walk', '--filter=blob:none', ...commits, '--')
  return await reader.objects(lines.map((line) => line.split(' ', 1)[0] ?? ''))
}

export async function readTips(reader: GitReader, head: string): Promise<Tips> {
  const [lines, [shallowFile = '']] = await Promise.all([
    reader.lines('for-each-ref', REF_FORMAT, 'refs/heads', 'refs/tags'),
    reader.lines('rev-parse', '--git-path', 'shallow')
  ])
  // A tag may name a file instead of a commit.
  const refs = lines
    .map((line) => line.split(' '))
    .flatMap(([id = '', name = '', ...types]) => (types.includes('commit') ? { id, name } : []))
  return { head, refs, shallow: peekText(resolve(reader.root, shallowFile)).match(/\w+/g) ?? [] }
}

/** @throws Error if git fails, or if the history must stay here */
export async function readHistory(reader: GitReader, { head, refs, shallow }: Tips): Promise<GitHistory> {
  const tips = [head, ...refs.map(({ id }) => id)]
  const listed = await reader.run(['rev-list', `--max-count=${MAX_COMMITS + 1}`, '--stdin'], linesOf(tips))
  const commits = listed.toString().split('\n').slice(0, -1)
  if (commits.length > MAX_COMMITS) throw new Error(`it has more than ${MAX_COMMITS} commits`)
  const ids = [...new Set([...commits, ...tips])]
  // A secret in the current commit stops the submission instead.
  const secret = (await reader.objects(ids)).find(
    ({ id, content }) => id !== head && hasToken(Buffer.from(content, 'base64').toString('latin1'))
  )
  if (secret !== undefined) throw new Error(`the message of ${secret.id.slice(0, 10)} may contain a secret`)
  // Without deltas, the pack does not depend on how the repository stores the objects.
  const pack = await reader.run(['pack-objects', '-q', '--stdout', '--window=0', '--no-reuse-delta'], linesOf(ids))
  return { refs, shallow, pack: pack.toString('base64'), index: (await indexOf(reader, pack)).toString('base64') }
}

async function indexOf(reader: GitReader, pack: Buffer): Promise<Buffer> {
  const dir = await mkdtemp(join(tmpdir(), 'swarm-history-'))
  try {
    await writeFile(join(dir, 'history.pack'), pack)
    await reader.run(['index-pack', join(dir, 'history.pack')])
    return await readFile(join(dir, 'history.idx'))
  } finally {
    await rm(dir, { recursive: true, force: true })
  }
}

function linesOf(ids: readonly string[]): Buffer {
  return Buffer.from(ids.map((id) => `${id}\n`).join(''))
}
