/**
 * Addresses of models, and of data sets, on a hub: `hf:OWNER/MODEL@REVISION/FILES`. Revision and files may be left out.
 * They follow those of Hugging Face's own file system, `hf://OWNER/MODEL@REVISION/PATH`, which are accepted too.
 */
import { ModelError, ModelErrorCode } from './errors.ts'

const START = /^hf:(\/\/)?/
const NAME = /^[A-Za-z0-9][A-Za-z0-9._-]{0,95}$/
const COMMIT = /^[0-9a-f]{40}$/
/** In front of the repositories that are data sets. */
const DATASETS = 'datasets/'
const MAX_CHARS = 1024

export interface HubAddress {
  /** `OWNER/MODEL`, or `datasets/OWNER/NAME`. */
  repository: string
  /** A branch, tag or commit. */
  revision: string
  /** Which files, as patterns separated by commas. Empty: what `chooseFiles` takes by itself. */
  files: string
}

/** Whether a text names something on a hub instead of a path. */
export function isHubAddress(text: string): boolean {
  return START.test(text)
}

/** @throws ModelError address, with the text and what is accepted */
export function parseHubAddress(text: string): HubAddress {
  const given = text.replace(START, '')
  const kind = given.startsWith(DATASETS) ? DATASETS : ''
  const [owner = '', named = '', ...files] = given.slice(kind.length).split('/')
  const [name = '', revision = 'main', ...more] = named.split('@')
  const address = { repository: `${kind}${owner}/${name}`, revision: decoded(revision), files: files.join('/') }
  const isPlain = isHubAddress(text) && text.length <= MAX_CHARS && !hasControl(text)
  if (isPlain && isRepository(address.repository) && more.length === 0 && isRevision(address.revision)) return address
  throw new ModelError(
    ModelErrorCode.address,
    `'${text.slice(0, 200)}' is not accepted; use hf:OWNER/MODEL, like hf:Qwen/Qwen3-0.6B, optionally followed by @REVISION or /FILES`
  )
}

export function hubAddressText({ repository, revision, files }: HubAddress): string {
  return `hf:${repository}@${encodeURIComponent(revision)}${files === '' ? '' : `/${files}`}`
}

/** Whether a text is `OWNER/MODEL` or `datasets/OWNER/NAME`, and so can be a part of a URL. */
export function isRepository(text: string): boolean {
  const names = (text.startsWith(DATASETS) ? text.slice(DATASETS.length) : text).split('/')
  return names.length === 2 && names.every((name) => NAME.test(name) && !name.includes('..'))
}

/** Reads what a list of files says about where they are. Undefined if that is no repository and commit. */
export function parsePinned(hub: string): { repository: string; commit: string } | undefined {
  const [repository = '', commit = '', ...more] = hub.split('@')
  return isRepository(repository) && COMMIT.test(commit) && more.length === 0 ? { repository, commit } : undefined
}

/** Branches such as `refs/pr/1` have slashes, which are written as %2F. */
export function isRevision(text: string): boolean {
  return /^[A-Za-z0-9][A-Za-z0-9._/-]{0,127}$/.test(text) && !text.includes('..')
}

function decoded(text: string): string {
  try {
    return decodeURIComponent(text)
  } catch {
    return ''
  }
}

function hasControl(text: string): boolean {
  return /[\u0000-\u001f\u007f]/.test(text)
}
