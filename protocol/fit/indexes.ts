/**
 * Package indexes named in a job's requirements file. A provider installs from such an index only if its owner allows
 * it, so a job cannot choose arbitrary hosts.
 */
import { RefusalCode, type Requirements } from '../messages/messages.ts'
import type { Mismatch } from './mismatch.ts'

/** An allowlist entry that covers all of PyTorch's indexes: one per CUDA version, and one for CPUs. */
export const PYTORCH = 'pytorch'
export const CPU_INDEX = 'https://download.pytorch.org/whl/cpu'
const PYTORCH_INDEX = /^https:\/\/download\.pytorch\.org\/whl\/(cpu|cu\d{2,3})$/

/** An index URL: no credentials, no query, and nothing that a shell or pip would split into several arguments. */
const INDEX = /^https?:\/\/[A-Za-z0-9][A-Za-z0-9.-]*(:\d{1,5})?(\/[A-Za-z0-9._~-]+)*\/?$/

/** The maximum total length of a job's index URLs. An offer must fit in 1 KiB. */
export const MAX_INDEX_CHARS = 200

/** The indexes of a job. */
export type IndexNeeds = Pick<Requirements, 'index' | 'extraIndexes'>

/** Whether `text` is a valid value for `--index-url`. */
export function isIndex(text: string): boolean {
  return INDEX.test(text)
}

/** Whether `text` is a valid allowlist entry: `pytorch` or a URL, optionally followed by `=MIRROR_URL`. */
export function isIndexEntry(text: string): boolean {
  const [from = '', to, ...extraParts] = text.split('=')
  return (from === PYTORCH || isIndex(from)) && (to === undefined || isIndex(to)) && extraParts.length === 0
}

/**
 * The URL that a provider uses for this index, which may be a mirror. Undefined if its owner does not allow the index.
 */
export function allowedIndex(entries: readonly string[], url: string): string | undefined {
  const requestedUrl = withoutSlash(url)
  const [, build] = PYTORCH_INDEX.exec(requestedUrl) ?? []
  for (const entry of entries) {
    const [from = '', mirror] = entry.split('=')
    if (withoutSlash(from) === requestedUrl) return mirror ?? url
    if (from === PYTORCH && build !== undefined) return mirror === undefined ? url : `${withoutSlash(mirror)}/${build}`
  }
  return undefined
}

/** All indexes that a job names. */
export function indexesOf({ index = '', extraIndexes = [] }: IndexNeeds): string[] {
  return [...(index === '' ? [] : [index]), ...extraIndexes]
}

/** Why a provider cannot use the job's indexes: its owner does not allow one of them. */
export function forbiddenIndex(needs: IndexNeeds, entries: readonly string[]): Mismatch | undefined {
  const url = indexesOf(needs).find((each) => allowedIndex(entries, each) === undefined)
  if (url === undefined) return undefined
  return { code: RefusalCode.environment, field: 'index', asked: url, have: entries.join(',') || 'only its own index' }
}

function withoutSlash(url: string): string {
  return url.replace(/\/$/, '')
}

/** What a provider has, in its refusal of a stranger's requirements. */
export const PRIVATE_INDEX = 'a private index'
