/** The commits, trees and tag that a job gets. */
import { hasToken } from '../../../core/text/token-formats.ts'
import type { GitReader } from './reader.ts'
import type { GitObject, GitState } from './state.ts'

const MAX_COMMITS = 1000

export type History = Pick<GitState, 'objects' | 'shallow' | 'tag' | 'warnings'>

export const NO_COMMIT: History = { objects: [], shallow: [], warnings: [] }

/** The commit with its trees, as in a clone of depth 1. */
export async function readCommit(reader: GitReader, commit: string): Promise<History> {
  const objects = await reader.objects(await withTrees(reader, [commit]))
  return { objects, shallow: shallowOf(objects), warnings: [] }
}

/** Adds what `git describe` and `git show -s` read. The latter compares the commit with its parents. */
export async function readHistory(reader: GitReader, commit: string): Promise<History> {
  const parents = await reader.lines('rev-parse', `${commit}^@`)
  const ids = await withTrees(reader, [commit, ...parents])
  const name = await reader.optional('describe', '--tags', '--abbrev=0', commit)
  const id = name && (await reader.optional('rev-parse', '--verify', `refs/tags/${name}`))
  const commits = id ? await commitsSince(reader, id, commit) : undefined
  const tag = name && id && commits ? { name, id } : undefined
  const objects = await reader.objects([...new Set([...ids, ...(commits ?? []), ...(tag ? [tag.id] : [])])])
  if (objects.some((object) => object.id !== commit && hasSecretMessage(object)))
    return {
      ...(await readCommit(reader, commit)),
      warnings: ['the job gets no earlier commits and no tag, because one of their messages may contain a secret']
    }
  const warnings: string[] = []
  if (name !== undefined && tag === undefined)
    warnings.push(
      `the job does not get the tag ${name}, so \`git describe\` differs: it needs more than ${MAX_COMMITS} commits`
    )
  const annotated = tag && (await reader.optional('describe', '--abbrev=0', commit))
  if (annotated !== undefined && annotated !== name)
    warnings.push(`the job gets the tag ${name} but not ${annotated}, so \`git describe\` differs without --tags`)
  return { objects, shallow: shallowOf(objects), tag, warnings }
}

async function withTrees(reader: GitReader, commits: string[]): Promise<string[]> {
  const lines = await reader.lines('rev-list', '--objects', '--no-walk', '--filter=blob:none', ...commits, '--')
  return lines.map((line) => line.split(' ', 1)[0] ?? '')
}

/**
 * The commits since a tag. A branch that was merged since then may have begun before it. Git can only tell that this
 * beginning is older than the tag if it also has the commits between the two. Undefined if there are too many.
 */
async function commitsSince(reader: GitReader, tag: string, commit: string): Promise<string[] | undefined> {
  const listAfter = async (base: string): Promise<string[]> =>
    await reader.lines('rev-list', '--boundary', `--max-count=${MAX_COMMITS + 1}`, commit, `^${base}`, '--')
  const isBoundary = (line: string): boolean => line.startsWith('-')
  const isTooLong = (lines: string[]): boolean => lines.filter((line) => !isBoundary(line)).length > MAX_COMMITS
  const idOf = (line: string): string => line.replace('-', '')
  const sinceTag = await listAfter(tag)
  if (isTooLong(sinceTag)) return undefined
  const beginnings = sinceTag.filter(isBoundary).map(idOf)
  if (beginnings.length <= 1) return sinceTag.map(idOf)
  const base = await reader.optional('merge-base', '--octopus', ...beginnings)
  const sinceBase = base === undefined ? undefined : await listAfter(base)
  return sinceBase === undefined || isTooLong(sinceBase) ? undefined : sinceBase.map(idOf)
}

function hasSecretMessage({ type, content }: GitObject): boolean {
  if (type === 'tree') return false
  const text = Buffer.from(content, 'base64').toString('latin1')
  return hasToken(text)
}

function shallowOf(objects: readonly GitObject[]): string[] {
  const commits = objects.filter(({ type }) => type === 'commit')
  const sent = new Set(commits.map(({ id }) => id))
  const parentsOf = ({ content }: GitObject): string[] => {
    const [header = ''] = Buffer.from(content, 'base64').toString('latin1').split('\n\n', 1)
    return header.match(/(?<=^parent )\w+$/gm) ?? []
  }
  return commits.filter((commit) => parentsOf(commit).some((id) => !sent.has(id))).map(({ id }) => id)
}
